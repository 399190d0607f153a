/** The regions as the console shows them, and the faults that it can inject into a whole region of a local cluster. */
import {
  type AdminConnection,
  type ProcessControl,
  type ProcessRecord,
  readRegions,
  type RegionsView,
  surveyCluster,
} from '@app/cluster-admin';
import { type ActionAnswer, type ConsoleRegion, type ConsoleRegionLink, TriptychError, type ZoneAction } from '@app/contracts';
import { ClusterHealth, zoneStateOf } from './cluster-health.js';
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

  /** @param own the connection of the region whose console is asking. That console surveys its region itself. */
  async read(own: AdminConnection): Promise<ConsoleRegion[]> {
    const reports = await Promise.all(
      this.regions.map(async (region) => {
        const { connection } = region;
        const [view, survey] = await Promise.all([
          viewOf(connection),
          connection === own ? null : surveyCluster(connection).catch(() => null),
        ]);
        return { region, view, health: survey && new ClusterHealth(survey) };
      }),
    );
    const responding = reports.flatMap(({ region, view }) => (view === null ? [] : region.name));
    return reports.map(({ region: { name, connection, processes, consoleUrl, tvUrl }, view, health }): ConsoleRegion => {
      const links = linksOf(view);
      // A link to a region that does not respond says nothing about this one.
      const testable = links.filter((link) => responding.includes(link.name));
      const isCutOff = testable.length > 0 && testable.every(({ isReachable }) => !isReachable);
      const state = connection === own ? 'up' : zoneStateOf(processes, health);
      return {
        name,
        isOwn: connection === own,
        state: state === 'up' && isCutOff ? 'cut off' : state,
        isJoining: view?.state === 'joining',
        pages: { console: consoleUrl, tv: tvUrl },
        links,
      };
    });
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
export async function readLinkedRegions(connection: AdminConnection): Promise<ConsoleRegion[]> {
  const view = await viewOf(connection);
  if (view === null || view.links.length === 0) return [];
  const remote = { isOwn: false, isJoining: false, pages: null, links: [] };
  return [
    { ...remote, name: view.name, isOwn: true, state: 'up', isJoining: view.state === 'joining', links: linksOf(view) },
    ...view.links.map(({ name, reachable }): ConsoleRegion => ({ ...remote, name, state: reachable ? 'up' : 'unreachable' })),
  ];
}

const viewOf = (connection: AdminConnection): Promise<RegionsView | null> => readRegions(connection).catch(() => null);

const linksOf = (view: RegionsView | null): ConsoleRegionLink[] =>
  (view?.links ?? []).map(({ name, reachable, watermarkMs: atMs, delayMs }) => ({
    name,
    isReachable: reachable,
    watermark: atMs === null ? null : { atMs, ageS: Math.max(0, Math.ceil((Date.now() - atMs) / 1_000)) },
    shippingDelayMs: delayMs || null,
  }));
