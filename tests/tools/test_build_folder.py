# SPDX-License-Identifier: Apache-2.0
import subprocess

from tree import ROOT, write


def test_a_new_setup_keeps_the_logs_of_the_running_tests(tmp_path):
    """`make test` builds as one of its suites, whose log is in the build folder."""
    write(tmp_path, {"tools/build": (ROOT / "tools" / "build").read_text(), "meson": '#!/bin/sh\nmkdir -p "$2"\n', "ninja": "#!/bin/sh\n",
                     "build/test-logs/build.log": "", "build/stale.o": ""})
    for name in ("tools/build", "meson", "ninja"):
        (tmp_path / name).chmod(0o755)
    subprocess.run([tmp_path / "tools" / "build", "release"], env={"PATH": "%s:/usr/bin:/bin" % tmp_path}, check=True)
    assert (tmp_path / "build/test-logs/build.log").exists()
    assert not (tmp_path / "build/stale.o").exists()


def test_the_compiler_comes_from_cc(tmp_path):
    write(tmp_path, {"tools/build": (ROOT / "tools" / "build").read_text(), "meson": '#!/bin/sh\necho "$CC" >"$2/build.ninja"\n',
                     "ninja": "#!/bin/sh\n"})
    for name in ("tools/build", "meson", "ninja"):
        (tmp_path / name).chmod(0o755)
    for compiler in ("gcc-11", "ccache clang"):
        subprocess.run([tmp_path / "tools" / "build"], env={"PATH": "%s:/usr/bin:/bin" % tmp_path, "CC": compiler}, check=True)
        assert (tmp_path / "build/build.ninja").read_text() == compiler + "\n"


def test_a_directory_that_the_user_configured_is_kept(tmp_path):
    write(tmp_path, {"tools/build": (ROOT / "tools" / "build").read_text(), "meson.build": "project('empty')\n"})
    subprocess.run(["sh", "-ec", "meson setup build --prefix=/mine; bash tools/build"], cwd=tmp_path, check=True)
    assert "/mine" in subprocess.check_output(["meson", "introspect", "--buildoptions", tmp_path / "build"], text=True)


def test_a_setup_writes_only_into_its_folder(tmp_path):
    """Another file would make the tree count as modified, and change the version of an image that is built at that moment."""
    write(tmp_path, {"tools/build": (ROOT / "tools" / "build").read_text(), "meson": "#!/bin/sh\nls\n", "ninja": "#!/bin/sh\n"})
    for name in ("tools/build", "meson", "ninja"):
        (tmp_path / name).chmod(0o755)
    subprocess.run([tmp_path / "tools" / "build", "tsan"], env={"PATH": "%s:/usr/bin:/bin" % tmp_path}, check=True)
    assert (tmp_path / "build-tsan/setup.log").read_text().split() == ["build-tsan", "meson", "ninja", "tools"]
