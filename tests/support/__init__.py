"""What the Python tests share. A script puts tests/ on sys.path to import it."""
from .daemon import Daemon
from .disks import fill_disk, free_bytes
from .environment import clean_environment
from .ports import free_base_port
from .programs import LocalCluster, Programs
from .waiting import TIMEOUT, Stuck, eventually

__all__ = ["TIMEOUT", "Daemon", "LocalCluster", "Programs", "Stuck", "clean_environment",
           "eventually", "fill_disk", "free_base_port", "free_bytes"]
