# SPDX-License-Identifier: Apache-2.0
"""Generates the SBOM of an image as an SPDX 2.3 document."""
import datetime
import hashlib
import platform
import urllib.parse

import debian
import static

NAMESPACE = "https://steellb.io/spdx/"


def package(name, version, licence, **more):
    return {"SPDXID": "SPDXRef-" + name, "name": name, "versionInfo": version, "downloadLocation": "NOASSERTION",
            "filesAnalyzed": False, "licenseConcluded": licence, "licenseDeclared": licence, "copyrightText": "NOASSERTION", **more}


def purl(of, arch, pinned=False):
    """The package URL by which scanners identify a package. Unless it is pinned, it is of the release that builds the image."""
    release = {"ID": "debian", "VERSION_ID": static.release_of(of["Package"])[1]} if pinned else platform.freedesktop_os_release()
    return "pkg:deb/%s/%s@%s?arch=%s&distro=%s-%s" % (
        release["ID"], of["Package"], urllib.parse.quote(of["Version"], safe=""), "all" if of["Architecture"] == "all" else arch,
        release["ID"], release.get("VERSION_ID", "sid"))


def debian_package(of, licence, arch, pinned):
    """`of` are the fields of its control file."""
    reference = {"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl", "referenceLocator": purl(of, arch, pinned)}
    return package(of["Package"], of["Version"], licence, supplier="Organization: Debian",
                   sourceInfo="built from the Debian source package " + debian.source_of(of)[0], externalRefs=[reference])


def document(version, arch, binary, parts, epoch, pinned):
    """`parts` are pairs of the fields of a Debian package and its licence. With `pinned`, the program is the static one."""
    digest = hashlib.sha256(binary.read_bytes()).hexdigest()
    ours = package("steellb", version, "Apache-2.0", checksums=[{"algorithm": "SHA256", "checksumValue": digest}],
                   primaryPackagePurpose="CONTAINER", supplier="Organization: SteelLB")
    theirs = [debian_package(of, licence, arch, pinned) for of, licence in parts]
    relations = [("SPDXRef-DOCUMENT", "DESCRIBES", ours["SPDXID"])] + [(ours["SPDXID"], "CONTAINS", p["SPDXID"]) for p in theirs]
    relations += [(ours["SPDXID"], "STATIC_LINK", p["SPDXID"]) for p in theirs if static.is_library(p["name"])]
    return {
        "spdxVersion": "SPDX-2.3", "dataLicense": "CC0-1.0", "SPDXID": "SPDXRef-DOCUMENT",
        "name": "steellb-%s-%s" % (version, arch),
        "documentNamespace": "%ssteellb-%s-%s-%s" % (NAMESPACE, version, arch, digest[:16]),
        "creationInfo": {"created": datetime.datetime.fromtimestamp(epoch, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ"),
                         "creators": ["Tool: steellb-tools-image"]},
        "packages": [ours, *theirs],
        "relationships": [{"spdxElementId": a, "relationshipType": how, "relatedSpdxElement": b} for a, how, b in relations],
    }
