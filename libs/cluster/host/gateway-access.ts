/**
 * Decides which access control a starting gateway has. Its own variables come first, and then those that the cluster has recorded.
 * A running gateway never reads the record again, so a mistake in it reaches only the processes that restart.
 */
import path from 'node:path';
import { accessRecordIn, type ClusterAgent, type ClusterState } from '@app/cluster-agent';
import {
  accessVariablesIn,
  authConfiguration,
  ConfigurationError,
  type Environment,
  type GatewayConfiguration,
} from '@app/environment';
import { commandTo } from '@app/terminal';
import { withKeyFile } from './key-file.js';

/** Names the variables that `inheritedAccess` has added, which a more recent record replaces. */
const INHERITED = 'TRIPTYCH_INHERITED';

export type GatewayAccess = Pick<GatewayConfiguration, 'auth' | 'isOpenByChoice'>;

/** Returns the recorded variables that a process with these variables lacks. */
export function inheritedAccess(state: ClusterState, own: Environment, keysFile: string): Environment {
  if (own.TRIPTYCH_AUTH === 'off') return {};
  const lacking = Object.entries(accessRecordIn(state)).filter(([name]) => !own[name]);
  return { ...withKeyFile(Object.fromEntries(lacking), keysFile), [INHERITED]: lacking.map(([name]) => name).join() };
}

export const THE_CLUSTER = 'the cluster';

/** Names those who require tokens, which is `THE_CLUSTER` if it has a record. An operator can record that none are needed. */
export function whoRequiresTokens(agent: ClusterAgent): string | null {
  const { TRIPTYCH_AUTH_KEYS: keys, TRIPTYCH_AUTH: mode } = accessRecordIn(agent.state);
  if (keys !== undefined) return THE_CLUSTER;
  return (mode !== 'off' && agent.guardedGateways().slice(0, 3).join(', ')) || null;
}

const RECORD = commandTo('auth', 'TRIPTYCH_AUTH_KEYS=URL', 'TRIPTYCH_AUTH_ISSUER=ISS', 'TRIPTYCH_AUTH_AUDIENCE=AUD');

/** @param others who requires tokens */
export const openGatewayError = (
  others: string,
  remedy = `Record the identity provider for all gateways with ${RECORD}`,
): ConfigurationError =>
  new ConfigurationError(
    `this gateway has no access control, but tokens are required by ${others}. ${remedy}. To let every caller of this gateway read ` +
      'and change every list, set TRIPTYCH_AUTH=off',
  );

/**
 * Call this once the agent is open. It does not wait for a store node, which may run in this process and start later. A new gateway that
 * is open by default must therefore check `whoRequiresTokens` again before it serves, and then call `noteRun`.
 * @throws ConfigurationError if the gateway would be open by mistake
 */
export async function gatewayAccess(
  configuration: GatewayConfiguration,
  environment: Environment,
  agent: ClusterAgent | null,
): Promise<GatewayAccess> {
  const inherited = environment[INHERITED]?.split(',') ?? [];
  const own = Object.fromEntries(Object.entries(accessVariablesIn(environment)).filter(([name]) => !inherited.includes(name)));
  let access: GatewayAccess = configuration;
  if (agent?.replica === null && own.TRIPTYCH_AUTH_KEYS === undefined && own.TRIPTYCH_AUTH !== 'off') {
    await agent.readLatest();
    const keysFile = path.join(agent.options.directory, 'auth-keys.json');
    access = authConfiguration({ ...inheritedAccess(agent.state, own, keysFile), ...own });
  }
  if (access.auth !== null || access.isOpenByChoice) agent?.noteRun(false);
  else if (own.TRIPTYCH_AUTH === 'on') throw openGatewayError('TRIPTYCH_AUTH=on');
  else if (agent !== null && !agent.hasRunOpen()) {
    const others = whoRequiresTokens(agent);
    if (others !== null) throw openGatewayError(others);
  }
  return access;
}
