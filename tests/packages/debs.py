"""Debian packages: made of what a build has, and made again as a later release."""
import re
import subprocess


def run(*words, **options):
    done = subprocess.run([str(word) for word in words], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False, **options)
    if done.returncode != 0:
        raise AssertionError(f"{words}: {done.returncode}\n{done.stdout}")
    return done.stdout


def pack(build, folder):
    """The packages of a build by name, without debug symbols, which take longest to compress."""
    config = (build / "CPackConfig.cmake").read_text()
    [components] = re.findall(r'set\(CPACK_COMPONENTS_ALL "(.*?)"\)', config)
    chosen = [one for one in components.split(";") if not one.endswith("-symbols")]
    run("cpack", "--config", build / "CPackConfig.cmake", "-B", folder,
        "-D", f"CPACK_COMPONENTS_ALL={';'.join(chosen)}", "-D", "CPACK_DEBIAN_COMPRESSION_TYPE=gzip")
    return {file.name.partition("_")[0]: file for file in folder.glob("*.deb")}


def newer(package, scratch):
    """The same package with a higher version."""
    tree = scratch / f"newer_{package.stem}"
    run("dpkg-deb", "--raw-extract", package, tree)
    control = tree / "DEBIAN/control"
    control.write_text(re.sub(r"^(Version: .*)$", r"\1+1", control.read_text(), flags=re.M))
    file = scratch / f"newer_{package.name}"
    run("dpkg-deb", "-Znone", "--build", tree, file)
    return file


def as_release(package, release, scratch):
    """The package dynamod as another release would have it: with another version and module name."""
    tree = scratch / f"{release}_{package.stem}"
    run("dpkg-deb", "--raw-extract", package, tree)
    [module] = tree.glob("usr/lib/dynamo/rocksdb-*.so")
    present = module.stem.removeprefix("rocksdb-")
    module.rename(module.with_name(f"rocksdb-{release}.so"))
    for listing in (tree / "DEBIAN/control", tree / "DEBIAN/md5sums"):
        listing.write_text(re.sub(rf"(Version: |\(= |rocksdb-){re.escape(present)}", rf"\g<1>{release}",
                                  listing.read_text()))
    file = scratch / f"{release}_{package.name}"
    run("dpkg-deb", "-Znone", "--build", tree, file)
    return file
