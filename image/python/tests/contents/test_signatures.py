"""The store for the signatures of trusted notebooks."""

import sys

from regent_signatures import FolderSignatureStore


def test_signatures_take_bounded_work_and_space_and_those_in_use_or_of_format_1_are_kept(tmp_path):
    # All of these fall into one bucket.
    digests = [f"{number:064x}" for number in range(3_000)]
    named = {"format 1": digests[0], "in use": digests[1], "unused": digests[2], "newest": digests[-1], "never signed": "f" * 64}
    (folder := tmp_path / "signatures").mkdir()
    (folder / f"sha256-{named['format 1']}").touch()
    store = FolderSignatureStore(str(folder))

    def trusted():
        return [name for name, digest in named.items() if store.check_signature(digest, "sha256")]

    listings = []
    sys.addaudithook(lambda event, _: event in ("os.listdir", "os.scandir") and listings.append(event))
    for digest in digests[1:]:
        store.store_signature(digest, "sha256")
        store.check_signature(named["in use"], "sha256")
    assert listings == []
    sizes = [path.stat().st_size for path in tmp_path.rglob("*") if path.is_file()]
    assert len(sizes) <= 2 and sum(sizes) < 20_000
    assert trusted() == ["format 1", "in use", "newest"]
    for digest in named.values():
        store.remove_signature(digest, "sha256")
    assert trusted() == []
