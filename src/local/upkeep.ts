/** Service definitions from releases up to 0.5.0 execute this path. */
import '../targets/local/upkeep.ts';
