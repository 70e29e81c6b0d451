"""What the Python tests share. A script puts tests/ on sys.path to import it."""
from .ports import free_base_port

__all__ = ["free_base_port"]
