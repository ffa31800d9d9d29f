// A cause and its ways out, as the operator wrote them into a set's status.
import { html, useState } from "./lib/preact.js";
import { Age } from "./parts.js";

const outlooks = { Helps: "Waiting helps: ", MayHelp: "Waiting may help: ", SeldomHelps: "Waiting seldom helps: ", DoesNotHelp: "Waiting does not help: " };

function WayOut({ way }) {
  const [said, say] = useState("");
  const copy = () => navigator.clipboard.writeText(way.command).then(() => say("Copied."), () => say("Select the command and copy it."));
  return html`<li class="way">
    <p class="sentence">${way.does}</p>
    ${way.risk && html`<p class="risk"><strong>Risk:</strong> ${way.risk}</p>`}
    <div class="command"><pre>${way.command}</pre><button onClick=${copy} aria-label="Copy the command: ${way.does}">Copy</button></div>
    <small role="status">${said}</small>
  </li>`;
}

export function Cause({ cause }) {
  return html`<div class="cause card padded ${cause.stuck ? "bad" : "wait"}">
    <div>
      <p><strong>${outlooks[cause.waiting]}${cause.message}</strong></p>
      <small><code>${cause.code}</code> · ${cause.subject} · set ${cause.set}${cause.since && html` · for <${Age} of=${cause.since} />`}</small>
    </div>
    ${cause.endsWhen && html`<p>The wait ends when ${cause.endsWhen.replace(/\.$/, "")}.</p>`}
    ${cause.waysOut && html`<div><h3>Ways out</h3><ol>${cause.waysOut.map((way) => html`<${WayOut} key=${way.command} way=${way} />`)}</ol></div>`}
  </div>`;
}
