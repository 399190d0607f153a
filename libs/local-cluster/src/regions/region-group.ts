import type { Action, ActionOutcome, ClusterConnection } from '@app/cluster-admin';
import { ConsoleRegions, type SupervisedRegion } from '@app/console-server';
import { CommandError } from '@app/terminal';
import type { ClusterTls } from '../access/cluster-tls.js';

export interface LocalRegion extends SupervisedRegion {
  readonly dataDirectory: string;
  readonly connection: ClusterConnection;
  readonly tls: ClusterTls;
}

/** The regions that one supervisor runs. Through the group, the socket and the console of each region reach the others. */
export class RegionGroup {
  /** Each region adds itself once it has planned its processes. */
  readonly regions: LocalRegion[] = [];
  readonly console = new ConsoleRegions(this.regions);

  /**
   * @param target a region (`region-2`), a part of a region (`region-2/zone-b`), or a part of `own` (`zone-b`)
   * @throws CommandError if the target is unknown
   */
  async act(action: Action, target: string, own: LocalRegion): Promise<readonly ActionOutcome[]> {
    const [name = '', ...part] = target.split('/');
    const region = this.regions.find((one) => one.name === name);
    if (region !== undefined) return region.act(action, part.length === 0 ? name : part.join('/'));
    if (part.length === 0 && !name.startsWith('region')) return own.act(action, target);
    const names = this.regions.map((one) => one.name).join(', ');
    throw new CommandError(`there is no region ${JSON.stringify(name)}: choose one of ${names}`);
  }
}
