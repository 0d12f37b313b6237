/** A running cluster of an earlier release restarts its upkeep from this path. */
import '../targets/local/upkeep.ts';
