/** Everything that the daemon does besides running the cluster statechart. */
import type { Feature } from './context.ts';
import { backups } from './features/backups.ts';
import { clusterRoutes } from './features/cluster-routes.ts';
import { gatewayProbe } from './features/gateway-probe.ts';
import { inspectorListener } from './features/inspector-listener.ts';
import { keyRotation } from './features/key-rotation.ts';
import { socketListener } from './features/socket-listener.ts';

export const features: readonly Feature[] = [clusterRoutes, keyRotation, backups, gatewayProbe];

/** These start last, so that no client finds a route missing. */
export const listeners: readonly Feature[] = [inspectorListener, socketListener];
