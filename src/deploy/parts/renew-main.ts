/** Stored service definitions execute this path. */
import '../../targets/servers/parts/renew-main.ts';
