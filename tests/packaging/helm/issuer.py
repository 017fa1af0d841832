"""Stands in for cert-manager: makes the secret of each Certificate, with an Issuer that is "selfSigned" or "ca"."""
import base64
import json
import subprocess
import tempfile
from pathlib import Path

PURPOSES = {"server auth": "serverAuth", "client auth": "clientAuth"}


def extensions(spec):
    names = [f"URI:{uri}" for uri in spec.get("uris", [])] + [f"DNS:{name}" for name in spec.get("dnsNames", [])]
    purposes = [PURPOSES[usage] for usage in spec.get("usages", []) if usage != "digital signature"]
    yield f"basicConstraints=critical,CA:{spec.get('isCA', False)}".replace("True", "TRUE").replace("False", "FALSE")
    yield "keyUsage=critical,digitalSignature" + (",keyCertSign" if spec.get("isCA") else "")
    if names:
        yield "subjectAltName=" + ",".join(names)
    if purposes:
        yield "extendedKeyUsage=" + ",".join(purposes)


def issue(spec, signer):
    """Returns the data of the secret. `signer` is that of the authority, or None."""
    command = "openssl req -config /dev/null -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes".split()
    command += ["-keyout", "tls.key", "-out", "tls.crt", "-subj", f"/CN={spec['commonName']}"]
    command += ["-days", str(int(spec.get("duration", "2160h")[:-1]) // 24)]
    for extension in extensions(spec):
        command += ["-addext", extension]
    with tempfile.TemporaryDirectory() as folder:
        for name, option in (("tls.crt", "-CA"), ("tls.key", "-CAkey")) if signer else ():
            Path(folder, "signer." + name).write_bytes(base64.b64decode(signer[name]))
            command += [option, "signer." + name]
        subprocess.run(command, cwd=folder, check=True, capture_output=True)
        data = {name: base64.b64encode(Path(folder, name).read_bytes()).decode() for name in ("tls.key", "tls.crt")}
    return {**data, "ca.crt": (signer or data)["tls.crt"]}


def secrets_to_write(certificates, issuers, secrets):
    """A new spec causes a new secret. So does the annotation "renew", except for an authority."""
    for certificate in certificates.values():
        spec, metadata = certificate["spec"], certificate["metadata"]
        order = json.dumps([spec, spec.get("isCA") or metadata.get("annotations", {}).get("renew")])
        old = secrets.get(spec["secretName"])
        issuer = issuers.get(spec["issuerRef"]["name"], {}).get("spec")
        if issuer is None or (old and old["metadata"]["annotations"]["order"] == order):
            continue
        if "selfSigned" in issuer or issuer["ca"]["secretName"] in secrets:
            signer = None if "selfSigned" in issuer else secrets[issuer["ca"]["secretName"]]["data"]
            yield {
                "metadata": {"name": spec["secretName"], "annotations": {"order": order}},
                "type": "kubernetes.io/tls",
                "data": issue(spec, signer),
            }
