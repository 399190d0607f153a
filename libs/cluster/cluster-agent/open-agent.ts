/** Chooses the kind of a process's agent, from its role and the identity in its directory. */
import { ConfigurationError } from '@app/environment';
import { type AgentIdentity, createAgentDirectory, openState, readIdentity } from './agent-directory.js';
import type { AgentLog, AgentOptions } from './agent-options.js';
import { type AgentPorts, systemPorts } from './agent-ports.js';
import type { ClusterAgent } from './cluster-agent.js';
import { GatewayAgent, ReplicaAgent } from './gateway-agent.js';
import { StoreAgent } from './store-agent.js';

/**
 * Opens the directory, and starts to replicate the state. On its first start, a process waits briefly for a store node, so that
 * it begins with the cluster's keys.
 * @throws ConfigurationError if the directory belongs to another process, or is a copy of the directory of a running one;
 *   CommandError if its files cannot be used
 */
export async function openAgent(options: AgentOptions, log: AgentLog, ports: AgentPorts = systemPorts): Promise<ClusterAgent> {
  const stored = readIdentity(options.directory, ports.files);
  const agent = agentOf(options, ownIdentity(options, stored, ports), log, ports);
  try {
    await agent.start(stored === null);
    await agent.state.saved();
    return agent;
  } catch (error) {
    await agent.stop();
    throw error;
  }
}

function agentOf(
  options: AgentOptions,
  { credential, replica }: AgentIdentity,
  log: AgentLog,
  { clock, random, files, clientOf }: AgentPorts,
): ClusterAgent {
  // A process with seeds can enroll again, so it may start with an empty state if state.json is missing or damaged.
  const state = openState(options.directory, clock, { mayStartEmpty: options.seeds.length > 0, files });
  const context = { options, state, client: clientOf(credential, options.sockets), log, clock, random };
  if (options.role === 'store') return new StoreAgent(context, credential);
  return replica === undefined
    ? new GatewayAgent(context, credential, files)
    : new ReplicaAgent(context, credential, replica, files);
}

function ownIdentity(
  { directory, clusterId, name, role }: AgentOptions,
  stored: AgentIdentity | null,
  { clock, files, newCredential }: AgentPorts,
): AgentIdentity {
  if (stored === null) {
    const identity = { clusterId, name, role, credential: newCredential(clock.wallMs()) };
    createAgentDirectory(directory, identity, {}, files);
    return identity;
  }
  if (stored.clusterId === clusterId && stored.name === name && stored.role === role) return stored;
  throw new ConfigurationError(
    `${directory} belongs to the ${stored.role} ${stored.name} of the cluster ${stored.clusterId}: every process needs its own TRIPTYCH_CLUSTER_DIR`,
  );
}
