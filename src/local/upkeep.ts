/** Stored service definitions execute this path. */
import '../targets/local/upkeep.ts';
