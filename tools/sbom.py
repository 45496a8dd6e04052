# SPDX-License-Identifier: Apache-2.0
"""Generates the SBOM of an image as an SPDX 2.3 document."""
import datetime
import hashlib
import platform
import urllib.parse

NAMESPACE = "https://steellb.io/spdx/"


def package(name, version, licence, **more):
    return {"SPDXID": "SPDXRef-" + name, "name": name, "versionInfo": version, "downloadLocation": "NOASSERTION",
            "filesAnalyzed": False, "licenseConcluded": licence, "licenseDeclared": licence, "copyrightText": "NOASSERTION", **more}


def purl(of, arch):
    """The package URL by which scanners identify a package. The image has the packages of the release that builds it."""
    release = platform.freedesktop_os_release()
    return "pkg:deb/%s/%s@%s?arch=%s&distro=%s-%s" % (
        release["ID"], of["Package"], urllib.parse.quote(of["Version"], safe=""), "all" if of["Architecture"] == "all" else arch,
        release["ID"], release.get("VERSION_ID", "sid"))


def debian_package(of, licence, arch):
    """`of` are the fields of its control file."""
    source = of.get("Source", of["Package"]).split(" ")[0]
    return package(of["Package"], of["Version"], licence, supplier="Organization: Debian",
                   sourceInfo="built from the Debian source package " + source,
                   externalRefs=[{"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl", "referenceLocator": purl(of, arch)}])


def document(version, arch, binary, parts, epoch):
    """`parts` are pairs of the fields of a Debian package and its licence."""
    digest = hashlib.sha256(binary.read_bytes()).hexdigest()
    ours = package("steellb", version, "Apache-2.0", checksums=[{"algorithm": "SHA256", "checksumValue": digest}],
                   primaryPackagePurpose="CONTAINER", supplier="Organization: SteelLB")
    theirs = [debian_package(of, licence, arch) for of, licence in parts]
    relations = [("SPDXRef-DOCUMENT", "DESCRIBES", ours["SPDXID"])] + [(ours["SPDXID"], "CONTAINS", p["SPDXID"]) for p in theirs]
    return {
        "spdxVersion": "SPDX-2.3", "dataLicense": "CC0-1.0", "SPDXID": "SPDXRef-DOCUMENT",
        "name": "steellb-%s-%s" % (version, arch),
        "documentNamespace": "%ssteellb-%s-%s-%s" % (NAMESPACE, version, arch, digest[:16]),
        "creationInfo": {"created": datetime.datetime.fromtimestamp(epoch, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ"),
                         "creators": ["Tool: steellb-tools-image"]},
        "packages": [ours, *theirs],
        "relationships": [{"spdxElementId": a, "relationshipType": how, "relatedSpdxElement": b} for a, how, b in relations],
    }
