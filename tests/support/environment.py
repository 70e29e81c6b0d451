"""Keeps the developer's own cluster, keys and profiles out of the programs under test."""
import os


def clean_environment(programs=None, inherited=os.environ, **variables):
    """Returns `inherited` without the settings of dynamo, plus `variables`. The directory `programs`
    comes first on the PATH."""
    environment = {name: value for name, value in inherited.items()
                   if not name.startswith("DYN_") and name != "DYNAMOD"}
    # With DYN_PROFILE unset, the tools read ~/.config/dynamo/profile or /etc/dynamo/profile.
    environment.update(DYN_PROFILE=os.devnull, LC_ALL="C.UTF-8")
    if programs:
        environment["PATH"] = f"{os.path.abspath(programs)}:{environment['PATH']}"
    return environment | variables
