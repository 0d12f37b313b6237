/** Stored service definitions execute this path. */
import '../../modes/servers/parts/renew-main.ts';
