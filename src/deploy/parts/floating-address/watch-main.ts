/** Stored service definitions execute this path. */
import '../../../targets/servers/parts/floating-address/watch-main.ts';
