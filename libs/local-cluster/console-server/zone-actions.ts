/**
 * The console's actions on a zone or a region. `kill` and `pause` signal the zone's processes, and `slow` and `cut` install link rules
 * (zone-faults.ts). These four actions require `--faults`. `heal` undoes all of them, and is always allowed.
 */
import { TriptychError, type ActionAnswer, type ZoneAction } from '@app/contracts';
import type { ActionOutcome, ProcessControl } from '@app/cluster-admin';
import type { ZoneFaults } from './zone-faults.js';

export class ZoneActions {
  constructor(
    private readonly cluster: ProcessControl,
    private readonly faults: Pick<ZoneFaults, 'inject' | 'heal'>,
    private readonly hasFaults: boolean,
  ) {}

  /** @throws ACCESS_DENIED if faults are off; ROUTE_UNKNOWN for an unknown zone; CommandError if the action fails */
  async act(action: ZoneAction, zone: string): Promise<ActionAnswer> {
    if (!this.cluster.processes.some((process) => process.zone === zone || process.region === zone))
      throw new TriptychError('ROUTE_UNKNOWN', `there is no zone ${JSON.stringify(zone)}`, { zone });
    if (action === 'heal') return this.#heal(zone);
    if (!this.hasFaults)
      throw new TriptychError('ACCESS_DENIED', 'start the cluster with --faults to kill, pause, slow or cut a zone from here');
    if (action === 'kill' || action === 'pause') return responseOf(await this.cluster.act(action, zone));
    const rules = await this.faults.inject(zone, action);
    return { done: true, text: `${zone} is ${action === 'cut' ? 'cut off' : 'slow'} (${rules} link rules)` };
  }

  async #heal(zone: string): Promise<ActionAnswer> {
    // Resume first, because a paused process cannot remove its rules.
    const resumed = await this.cluster.act('resume', zone);
    const { lifted, keptBy } = await this.faults.heal(zone);
    const started = await this.cluster.act('start', zone);
    const failed = started.filter(({ done }) => !done);
    if (failed.length > 0) return responseOf(failed);
    if (keptBy.length > 0)
      return { done: false, text: `${keptBy.join(', ')} could not remove the link rules for ${zone}: heal it again` };
    const count = (outcomes: readonly ActionOutcome[], text: string) =>
      outcomes.filter((outcome) => outcome.text === text).length;
    return {
      done: true,
      text: `${zone} healed: ${count(started, 'started')} started, ${count(resumed, 'resumed')} resumed, ${lifted} link rules removed`,
    };
  }
}

function responseOf(outcomes: readonly ActionOutcome[]): ActionAnswer {
  return { done: outcomes.every(({ done }) => done), text: outcomes.map(({ name, text }) => `${name} ${text}`).join(', ') };
}
