/** Stored service definitions execute this path. */
import '../../targets/servers/host-service/main.ts';
