/** What the supervisor does for every change that restarts its processes, zone after zone, in another way than before (zone-restart.ts). */
import type { Survival } from '@app/store';
import type { ProcessRecord, ZonedCluster } from '@app/cluster-admin';
import type { ProcessActions } from '../supervisor/process-actions.js';
import type { Launch, SupervisedProcess } from '../supervisor/supervised-process.js';

export interface SupervisedRestartsPorts {
  readonly children: () => readonly SupervisedProcess[];
  readonly actions: ProcessActions;
  readonly adminTokenFile: string;
  readonly survive: () => Survival;
}

export class SupervisedRestarts<Ports extends SupervisedRestartsPorts> implements ZonedCluster {
  constructor(protected readonly ports: Ports) {}

  get processes(): readonly ProcessRecord[] {
    return this.ports.children().map(({ record }) => record);
  }

  get stores(): readonly ProcessRecord[] {
    return this.processes.filter(({ role }) => role === 'store');
  }

  get adminTokenFile(): string {
    return this.ports.adminTokenFile;
  }

  get survive(): Survival {
    return this.ports.survive();
  }

  /** Stops processes in order, and starts them as `launchOf` says. Returns why one of them did not start, or null. */
  protected async restartAs(names: readonly string[], launchOf: (child: SupervisedProcess) => Launch): Promise<string | null> {
    const { children, actions } = this.ports;
    const chosen = (): SupervisedProcess[] => children().filter(({ plan }) => names.includes(plan.name));
    // Before the stop, so that whoever starts one of them starts it in the new way.
    for (const child of chosen()) child.launch = launchOf(child);
    await actions.act('stop', chosen);
    const outcomes = await actions.act('start', chosen);
    return outcomes.find(({ done }) => !done)?.text ?? null;
  }
}
