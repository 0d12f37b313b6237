"""Where GlusterFS keeps its state: glusterd's files and a brick's handles."""

from pathlib import Path


def read_fields(file: Path) -> dict[str, str]:
    return dict(line.split("=", 1) for line in file.read_text().splitlines() if "=" in line)


def other_bricks(state: Path, volume: str, brick: Path) -> list[str]:
    """
    Returns the names of the attributes that hold this brick's records about the other bricks. The list starts after this brick, and wraps
    around.
    """
    files = [file for file in (state / "vols" / volume / "bricks").iterdir() if file.suffix != ".tmp"]
    bricks = sorted(map(read_fields, files), key=lambda fields: fields["brick-id"])
    own = (read_fields(state / "glusterd.info")["UUID"], str(brick))
    position = [(fields["uuid"], fields["path"]) for fields in bricks].index(own)
    return [f"trusted.afr.{fields['brick-id']}" for fields in bricks[position + 1 :] + bricks[:position]]


def handle_of(store: Path, gfid: str) -> Path:
    return store / gfid[:2] / gfid[2:4] / gfid
