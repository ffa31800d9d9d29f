{{ include "assent.deployment" (list . "operator") }}
