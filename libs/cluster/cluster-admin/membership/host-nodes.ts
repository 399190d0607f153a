/**
 * In production, commands cannot start or stop processes. To add a host, the command creates an invitation, and the host adds
 * itself once the operator has started it. To remove a host, the command drains its gateway and revokes its keys,
 * and the host exits.
 */
import { ADMIN_API, callTo, type ClusterDescription, type NamedProcess } from '@app/admin-api';
import { unknownZoneReason } from '@app/cluster-agent';
import { waitUntil } from '@app/runtime';
import { isInHistory } from '@app/store';
import { CommandError, type Output } from '@app/terminal';
import { systemClock } from '@app/time';
import type { ClusterConnection } from '../cluster-connection.js';
import type { ProcessRecord } from '../cluster-file.js';
import { pollProcesses, runningProcesses } from '../poll-processes.js';
import { rotateAuthority } from '../rotation/rotate-keys.js';
import type { MemberCommand } from '../supervisor-protocol.js';
import { type ChangeWait, NO_RESPONSE, type NoResponse, POLL_MS, waitForChange } from '../wait-for-change.js';
import { changeMembers, type NodeLifecycle } from './change-members.js';
import { beginJoin, deleteProcess, type NewNode, RESPONSE_TIMEOUT_MS } from './change-steps.js';
import { drainGateways } from './drain-gateways.js';
import { includes, newcomerIn, pollMembers, readMembers } from './read-members.js';

/** How long to wait for a store node that the operator has just started, such as a new pod. */
const START_TIMEOUT_MS = 120_000;

/**
 * Runs a membership command against a production deployment.
 * @throws CommandError with the reason. A change that has already begun remains in progress.
 */
export async function changeHosts(
  cluster: ClusterConnection,
  command: MemberCommand,
  output: Output,
  clock?: ChangeWait['clock'],
): Promise<void> {
  const nodes = new HostNodes(cluster, output, clock);
  if (command.kind === 'remove' || command.kind === 'replace') {
    const name = command.node;
    const description = await describe(cluster);
    requireOtherHost(description, name);
    const process = description.processes.find((one) => one.name === name);
    if (command.kind === 'remove' && process?.role === 'gateway') return nodes.revokeGateway(name);
    const { latest } = await pollMembers(cluster);
    const isMember = includes(latest?.members, name) || includes(latest?.next, name);
    const wasNeverStarted = command.kind === 'remove' && process?.address === null && process.join !== undefined;
    // An interrupted command may have revoked the node without replacing the CA.
    const wasRevoked = process === undefined && isInHistory(latest?.history ?? [], name);
    if (!isMember && (wasNeverStarted || wasRevoked)) return nodes.retire(name);
  }
  if (command.kind === 'cancel') requireOtherHost(await describe(cluster), newcomerIn(await readMembers(cluster))?.node);
  await changeMembers({ cluster, nodes, output, clock }, command);
}

function requireOtherHost({ caller }: ClusterDescription, name: string | undefined): void {
  if (caller.name !== name) return;
  throw new CommandError(`this command would revoke its own key: run it on a host other than ${name}, or with --context`);
}

const describe = (cluster: ClusterConnection): Promise<ClusterDescription> =>
  cluster.call(callTo(ADMIN_API.cluster, { timeoutMs: RESPONSE_TIMEOUT_MS }));

class HostNodes implements NodeLifecycle {
  constructor(
    private readonly cluster: ClusterConnection,
    private readonly output: Output,
    private readonly clock: ChangeWait['clock'],
  ) {}

  async admit(request: NewNode): Promise<string> {
    const { target, replaces } = request;
    const { members } = await readMembers(this.cluster);
    if (target !== undefined && includes(members, target)) throw new CommandError(`${target} is already a member`);
    const stores = (await describe(this.cluster)).processes.filter(({ role, workerOf }) => role === 'store' && !workerOf);
    const zones = members.map(({ zone }) => zone);
    if (target !== undefined && ![...members, ...stores].some(({ zone }) => zone === target))
      return this.#admitNamed(target, request, zones);

    const isWanted = ({ name, zone, join }: NamedProcess): boolean =>
      zone === (target ?? zone) && (join === undefined || join.replaces === replaces) && !includes(members, name);
    const invited = stores.find((store) => store.join !== undefined && isWanted(store));
    const isNew = (store: NamedProcess): boolean => isWanted(store) && !stores.some(({ name }) => name === store.name);
    const { name } = invited ?? (await this.#invite(request, isNew));
    await this.#untilBegun(name);
    return name;
  }

  async retire(name: string): Promise<void> {
    const { cluster, output } = this;
    const { processes } = await describe(cluster);
    const [store, gateway] = [name, `gateway-${name}`].map((wanted) => processes.find((one) => one.name === wanted));
    // In a deployment that is configured by variables, a gateway with this name may run on another machine.
    const isSameHost = ({ address }: NamedProcess): boolean => address === null || address.host === store?.address?.host;
    // Revoking a process also revokes its workers, but a gateway that enrolled with the admin token deletes its own entry.
    const gateways = gateway === undefined ? processes.filter(({ workerOf }) => workerOf === `gateway-${name}`) : [gateway];
    const names = [...gateways.filter(isSameHost).map((one) => one.name), name];
    await this.#revoke(names);
    output.print(`${name} has left: delete its data directory once it has stopped`);
  }

  async revokeGateway(name: string): Promise<void> {
    await this.#revoke([name]);
    this.output.print(`stop ${name} if it still runs`);
  }

  /**
   * Drains and revokes the processes, and replaces the CA. The CA must be replaced because every store node knows its private key,
   * and because a revoked certificate would become valid again if the name of its process were reused.
   */
  async #revoke(names: readonly string[]): Promise<void> {
    const { cluster, output } = this;
    const { node, processes, tls, managesCertificates, isWaitingForZones } = await describe(cluster);
    const connectedHost = processes.find(({ name }) => name === node)?.workerOf ?? node;
    await drainGateways({ cluster, output }, names);
    for (const name of names)
      await deleteProcess(cluster, name).catch((error: unknown) => {
        if (name !== connectedHost) throw error;
        // A node may be unable to confirm its own revocation, because peers that already know reject it. Another node gets this call.
        return deleteProcess(cluster, name);
      });
    output.print(`revoked ${names.join(' and ')}`);
    if (tls !== 'off' && !managesCertificates)
      output.warn('Certificates from your own CA remain valid until you list them in revoked.txt (docs/operate/tls.md).');
    if (isWaitingForZones) return output.warn('Once the cluster is serving, replace its CA with: triptych rotate ca');
    await rotateAuthority(cluster, output, this.clock).catch((error: unknown) => {
      if (!(error instanceof CommandError)) throw error;
      throw new CommandError(`the removal is complete, but the CA was not replaced: run triptych rotate ca. ${error.message}`);
    });
  }

  /** Waits for a node that may still be starting, and adds it to the members. An invited node adds itself instead. */
  async #admitNamed(name: string, request: NewNode, zones: readonly string[]): Promise<string> {
    const { cluster, output } = this;
    let isFirst = true;
    const findNode = async (): Promise<{ readonly join: NonNullable<NamedProcess['join']> } | ProcessRecord | false> => {
      const join = (await this.#processes())?.find((process) => process.name === name)?.join;
      if (join !== undefined) return { join };
      const running = (await runningProcesses(cluster, 'store')).filter((store) => store.name === name);
      const [state] = await pollProcesses(cluster, running, ADMIN_API.members);
      if (state?.region !== undefined) return { ...running[0]!, region: state.region };
      if (isFirst)
        output.print(`waiting for a store node ${name} to start. If ${name} is a new zone, use triptych invite instead`);
      isFirst = false;
      return false;
    };
    const found = await waitUntil(findNode, {
      intervalMs: POLL_MS,
      timeoutMs: START_TIMEOUT_MS,
      clock: this.clock,
      onTimeout: () => {
        throw new CommandError(`there is no zone or running store node ${JSON.stringify(name)}`);
      },
    });
    if ('join' in found) {
      if (found.join.replaces !== request.replaces) throw new CommandError(`${name} was invited for a different change`);
      await this.#untilBegun(name);
      return name;
    }
    // The members themselves reject a replacement in another zone.
    const isChecked = request.replaces === undefined && request.isNewZone !== true;
    const reason = isChecked ? unknownZoneReason(zones, found.zone!, 'TRIPTYCH_ZONE=') : null;
    if (reason !== null) throw new CommandError(`${name} cannot join, because ${reason}`);
    await beginJoin({ cluster, output, clock: this.clock }, found, request);
    return name;
  }

  /**
   * Prints a join token, and waits for a suitable host to join. The host need not use this token, so a token that an interrupted
   * command printed also works.
   */
  async #invite({ target: zone, replaces, gone }: NewNode, isWanted: (store: NamedProcess) => boolean): Promise<NamedProcess> {
    const { cluster, output } = this;
    const body = { for: 'host', zone, replaces, gone } as const;
    const { token, expiresAt } = await cluster.call(callTo(ADMIN_API.invite, { body, timeoutMs: RESPONSE_TIMEOUT_MS }));
    output.print(`Run these commands on the new host before ${expiresAt}:`);
    output.print(`  triptych join ${token} --zone ${zone ?? 'ZONE'} --advertise HOST --data DIR`);
    output.print('  triptych serve --data DIR');
    const findJoined = async (): Promise<NamedProcess | string> => {
      const processes = await this.#processes();
      if (processes === null) return 'no store node responds';
      return (
        processes.find((process) => process.role === 'store' && !process.workerOf && isWanted(process)) ?? 'no host has joined'
      );
    };
    return waitUntil(findJoined, {
      intervalMs: POLL_MS,
      timeoutMs: Date.parse(expiresAt) - (this.clock ?? systemClock).wallMs(),
      clock: this.clock,
      progress: output.progress({ label: 'waiting' }),
      onTimeout: (reason) => {
        throw new CommandError(`the join token has expired, and ${reason}: run the command again`);
      },
    });
  }

  /** Waits until an invited node has started its membership change. Prints the reason for the delay whenever it changes. */
  async #untilBegun(name: string): Promise<void> {
    const { cluster, output } = this;
    let shown = '';
    const hasBegun = async (): Promise<true | NoResponse | string> => {
      const poll = await pollMembers(cluster).catch(() => null);
      if (poll?.latest !== undefined && isInHistory(poll.latest.history, name)) return true;
      const processes = await this.#processes();
      if (processes === null) return NO_RESPONSE;
      const process = processes.find((one) => one.name === name);
      if (process === undefined) throw new CommandError(`${name} was removed before it became a member`);
      const running = poll?.responding.filter((store) => store.name === name) ?? [];
      const [status] = await pollProcesses(cluster, running, ADMIN_API.storeState);
      const reason =
        status?.notReadyReason ?? `it is not running: run triptych serve on its host, or triptych members remove ${name}`;
      if (status?.notReadyReason !== null && reason !== shown) output.print(`waiting for ${name}: ${(shown = reason)}`);
      return status?.notReadyReason === null ? 'it is starting' : reason;
    };
    await waitForChange(hasBegun, { progress: output.progress({ label: `waiting for ${name}` }), clock: this.clock });
    output.print('a majority of the members agreed');
  }

  /** Returns null while no store node responds. */
  #processes(): Promise<readonly NamedProcess[] | null> {
    return describe(this.cluster).then(
      ({ processes }) => processes,
      () => null,
    );
  }
}
