# For clusters with cert-manager: a CA of our own, and a certificate each for ACM and operator that it renews.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: assent-self-signed
  namespace: assent-system
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: assent-ca
  namespace: assent-system
spec:
  isCA: true
  commonName: assent-ca
  duration: 87600h
  secretName: assent-ca
  privateKey:
    algorithm: ECDSA
  issuerRef:
    name: assent-self-signed
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: assent-ca
  namespace: assent-system
spec:
  ca:
    secretName: assent-ca
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: assent-acm
  namespace: assent-system
spec:
  secretName: assent-acm-tls
  dnsNames: [assent-acm, assent-acm.assent-system.svc]
  # A replica is also a client of the other replicas.
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
  issuerRef:
    name: assent-ca
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: assent-operator
  namespace: assent-system
spec:
  secretName: assent-operator-tls
  dnsNames: [assent-operator]
  usages: [digital signature, client auth]
  privateKey:
    algorithm: ECDSA
  issuerRef:
    name: assent-ca
