/** The hosts of a production deployment: what `triptych init`, `join` and `serve` do. */
export { initHost, joinHost, sharedKeys } from './create-host.js';
export { type GatewayAccess, gatewayAccess, openGatewayError, THE_CLUSTER, whoRequiresTokens } from './gateway-access.js';
export { PORTS_PER_WORKER, type Role, storeNodesOfHost } from './host-directory.js';
export { applicationVariables, openHost } from './open-host.js';
export { hasCredential, replicaConfiguration } from './replica-configuration.js';
export { type RoleVariables, rolesOfVariables } from './role-variables.js';
export { readServeFlags, SERVE_FLAGS, type ServeFlags } from './serve-flags.js';
