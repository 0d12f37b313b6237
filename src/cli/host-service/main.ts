/** Stored service definitions execute this path. */
import '../../modes/servers/host-service/main.ts';
