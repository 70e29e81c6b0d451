"""Fills a small file system on which others still write."""
import errno
import os

PIECE = 4 << 20


def free_bytes(path):
    status = os.statvfs(path)
    return status.f_bavail * status.f_frsize


def fill_disk(filler, left=0):
    """Grows the file until so many bytes are left, at the moment at least."""
    with open(filler, "ab") as file:
        room = free_bytes(filler) - left
        while room > 0:
            # In pieces: a try that fails takes as long as one that succeeds.
            piece = min(room, PIECE)
            try:
                os.posix_fallocate(file.fileno(), os.path.getsize(filler), piece)
                room -= piece
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise
                room -= 4096
            # A node takes some meanwhile, maybe a whole ballast.
            room = min(room, free_bytes(filler) - left)
