/** The regions as the console shows them, and the faults that it can inject into a whole region of a local cluster. */
import { type AdminConnection, type ProcessControl, type ProcessRecord, readRegions, type RegionsView } from '@app/cluster-admin';
import { type ActionAnswer, type ConsoleRegion, type ConsoleRegionLink, TriptychError, type ZoneAction } from '@app/contracts';
import { RESPONSE_TIMEOUT_MS } from './cluster-poller.js';
import { ZoneActions } from './zone-actions.js';
import { type LinkRule, ZoneFaults } from './zone-faults.js';

export interface SupervisedRegion extends ProcessControl {
  readonly name: string;
  readonly clusterId: string;
  readonly connection: AdminConnection;
  readonly consoleUrl: string | null;
  readonly tvUrl: string | null;
}

/** The regions of one supervisor. */
export class ConsoleRegions implements ProcessControl {
  readonly #cuts = new ZoneFaults(
    { admin: (process, call) => this.#named(process.region)!.connection.admin(process, call) },
    this,
    (process, _, cuts) => this.#rulesFor(process, [...cuts.keys()]),
  );

  constructor(private readonly regions: readonly SupervisedRegion[]) {}

  get processes(): readonly ProcessRecord[] {
    return this.regions.flatMap(({ processes }) => processes);
  }

  readonly act: ProcessControl['act'] = (action, region) => this.#named(region)!.act(action, region);

  has(name: string): boolean {
    return this.#named(name) !== undefined;
  }

  /** Like `ZoneActions.act`, except that a region cannot be slowed down. */
  async carryOut(action: ZoneAction, region: string, hasFaults: boolean): Promise<ActionAnswer> {
    if (action === 'slow')
      throw new TriptychError('ROUTE_UNKNOWN', 'a region has no action "slow": use --region-delay', { action });
    return new ZoneActions(this, this.#cuts, hasFaults).act(action, region);
  }

  /** Installs the cuts in processes that have started since. */
  reapplyCuts(): Promise<void> {
    return this.#cuts.reapply();
  }

  /** @param own the connection of the region whose console is asking */
  read(own: AdminConnection): Promise<ConsoleRegion[]> {
    return Promise.all(
      this.regions.map(async ({ name, connection, processes, consoleUrl, tvUrl }) => {
        const view = await viewOf(connection, RESPONSE_TIMEOUT_MS);
        return {
          name,
          isOwn: connection === own,
          states: [...new Set(processes.map(({ state }) => state))],
          isJoining: view?.state === 'joining',
          isCut: this.#cuts.of(name) !== null,
          pages: { console: consoleUrl, tv: tvUrl },
          links: linksOf(view),
        };
      }),
    );
  }

  /** A store node holds its messages to another region if either region is cut off. */
  #rulesFor({ role, region: own }: ProcessRecord, cut: readonly string[]): LinkRule[] {
    const peersBehind = (zone: string): string[] =>
      this.regions.flatMap(({ name, clusterId }) => ((name === zone) !== (own === zone) ? clusterId : []));
    return role === 'store' ? cut.map((zone) => ({ zone, fault: 'cut', peers: peersBehind(zone) })) : [];
  }

  #named(name: string): SupervisedRegion | undefined {
    return this.regions.find((region) => region.name === name);
  }
}

/** Returns a cluster's own region and its linked regions, as far as the cluster knows them. Empty if it has no links. */
export async function readLinkedRegions(connection: AdminConnection, timeoutMs = RESPONSE_TIMEOUT_MS): Promise<ConsoleRegion[]> {
  const view = await viewOf(connection, timeoutMs);
  if (view === null || view.links.length === 0) return [];
  const remote = { isOwn: false, isJoining: false, isCut: false, pages: null, links: [] };
  return [
    { ...remote, name: view.name, isOwn: true, states: ['running'], isJoining: view.state === 'joining', links: linksOf(view) },
    ...view.links.map(({ name, reachable }): ConsoleRegion => ({
      ...remote,
      name,
      states: [reachable ? 'running' : 'unreachable'],
    })),
  ];
}

const viewOf = ({ status, admin }: AdminConnection, timeoutMs: number): Promise<RegionsView | null> =>
  readRegions({ status, admin: (process, call) => admin(process, { ...call, timeoutMs }) }).catch(() => null);

const linksOf = (view: RegionsView | null): ConsoleRegionLink[] =>
  (view?.links ?? []).map(({ name, reachable, watermarkMs: atMs, delayMs }) => ({
    name,
    isReachable: reachable,
    watermark: atMs === null ? null : { atMs, ageS: Math.max(0, Math.ceil((Date.now() - atMs) / 1_000)) },
    shippingDelayMs: delayMs || null,
  }));
