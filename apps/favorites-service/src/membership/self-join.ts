/**
 * Lets a store node that joined with a token add itself to the members. The request is the `join` field of the node's entry in
 * the cluster state.
 *
 * The node must ask only once. Otherwise it would rejoin after an operator removed it or cancelled its change. Clearing `join` is
 * not enough, because the node can crash after asking and before clearing the field. The membership history is reliable, because
 * a change and its history entry are committed in the same epoch. The node therefore asks only if the history does not mention
 * it, and makes its request conditional on the epoch in which it read the history.
 */
import { ADMIN_API, callTo, type JoinRequest, type MembersState, type ProcessEntry } from '@app/admin-api';
import { change, type StoreAgent } from '@app/cluster-agent';
import { nodeId, type RingMember, zoneId } from '@app/contracts';
import { isInHistory, latestFirst, type MemberChange } from '@app/store';
import { type Cancel, pollTimers, repeat } from '@app/time';

const RETRY_MS = 1_000;
const READ = callTo(ADMIN_API.members, { timeoutMs: 2_000 });
const READ_STATE = callTo(ADMIN_API.storeState, { timeoutMs: 2_000 });
/** Must exceed the time that a member needs to check this node and to reach a majority. */
const REQUEST_TIMEOUT_MS = 20_000;

export class SelfJoin {
  /** Why the last attempt failed, or null. */
  failure: string | null = null;
  #isBusy = false;

  /** @param initial the cluster's initial members */
  constructor(
    private readonly agent: StoreAgent,
    private readonly region: string,
    private readonly initial: readonly Pick<RingMember, 'node'>[],
    private readonly workerCount: number = 1,
  ) {}

  /** Call this once the node listens. The checks continue after the join, because a concurrent write can bring `join` back. */
  start(): Cancel {
    void this.#check();
    return repeat(
      pollTimers(this.agent.clock),
      () => RETRY_MS,
      () => void this.#check(),
    );
  }

  async #check(): Promise<void> {
    const join = this.#entry()?.join;
    if (this.#isBusy || join === undefined) return;
    this.#isBusy = true;
    this.agent.clock.activity?.note();
    try {
      if (!this.initial.some(({ node }) => node === this.agent.options.name)) await this.#askOnce(join);
      this.failure = null;
      this.#clearRequest();
    } catch (error) {
      this.failure = (error as Error).message;
    } finally {
      this.#isBusy = false;
    }
  }

  /** Requests the membership change unless it was requested earlier. Resolves once the change has begun. */
  async #askOnce({ by, replaces, gone = [] }: JoinRequest): Promise<void> {
    const { agent, region } = this;
    const { name: node, zone, address } = agent.options;
    if (!agent.hasSynced) throw new Error('no store node has responded yet');
    const workers = agent
      .processes()
      .flatMap(({ name, workerOf, address: at }) =>
        workerOf === node && at !== null ? { node: nodeId(name), host: at.host, port: at.port } : [],
      );
    // The host's workers join in the same change, so that each row is copied only once.
    if (1 + workers.length < this.workerCount) throw new Error('the other workers of this host are starting');
    const views = await this.#readViews();
    if (views.some(({ history }) => isInHistory(history, node))) return;
    const view = views.find(({ from, members }) => from !== replaces && members.some((member) => member.node === from));
    if (view === undefined) throw new Error('no member responds');
    // Omit lost nodes that are no longer members: they may have been replaced since the invitation was created.
    const lost = gone.map(nodeId).filter((name) => view.members.some((member) => member.node === name));
    // The rows that move need both other zones. A replacement is a repair, so it does not wait.
    if (replaces === undefined) {
      const awaited = view.members.filter((member) => member.zone !== zone && !lost.includes(member.workerOf ?? member.node));
      const problems = await Promise.all(awaited.map((member) => this.#problemOf(member, lost.length > 0)));
      const problem = problems.find((one) => one !== null);
      if (problem !== undefined) throw new Error(problem);
    }
    const wanted: MemberChange = {
      ...(replaces === undefined ? { kind: 'join' } : { kind: 'replace', node: nodeId(replaces) }),
      member: { node: nodeId(node), zone: zoneId(zone), region, host: address.host, port: address.port, weight: 1 },
      ...(workers.length > 0 && { workers }),
      gone: lost,
    };
    const body = { change: wanted, by, ifEpoch: view.epoch };
    await agent.call(view.from, callTo(ADMIN_API.changeMembers, { body, timeoutMs: REQUEST_TIMEOUT_MS }));
  }

  /** Returns why the join must wait for a member, or null. A node that has just started responds before it votes. */
  async #problemOf({ node, workerOf }: RingMember, hasLostHosts: boolean): Promise<string | null> {
    const report = await this.agent.call(node, READ_STATE).catch((error: Error) => error.message);
    if (typeof report === 'string')
      return workerOf === undefined ? `${node} does not respond: start it, or remove or replace it` : `${node}: ${report}`;
    // A member that lacks disk space or peers may become ready only through new hosts.
    const { storage = { state: 'open' }, problems = [] } = report;
    const mayNeedJoin = hasLostHosts || storage.state !== 'open' || problems.some(({ kind }) => kind === 'disk-reserve');
    return report.notReadyReason && !mayNeedJoin ? `${node} is not ready` : null;
  }

  /** Returns the views of the other store nodes that respond, highest epoch first. */
  async #readViews(): Promise<(MembersState & { readonly from: string })[]> {
    const { agent } = this;
    const others = agent
      .processes()
      .filter(({ name, role, workerOf }) => role === 'store' && workerOf === undefined && name !== agent.options.name);
    const reads = await Promise.allSettled(others.map(async ({ name }) => ({ ...(await agent.call(name, READ)), from: name })));
    return latestFirst(reads.flatMap((read) => (read.status === 'fulfilled' ? [read.value] : [])));
  }

  #clearRequest(): void {
    const current = this.#entry();
    if (current === undefined) return;
    const { join: _, ...entry } = current;
    // Ignore a failure to reach a majority. The write is stored on this node, and is replicated later.
    this.agent.write(change(`process/${this.agent.options.name}`, entry)).catch(() => {});
  }

  #entry(): ProcessEntry | undefined {
    const { state, options, key, isRemoved } = this.agent;
    const entry = state.get(`process/${options.name}`);
    return entry?.key === key && !isRemoved ? entry : undefined;
  }
}
