/** What the supervisor does for upgrades: it gives processes the programs of a release, and restarts them from another. */
import {
  type BuildsRecord,
  type PlannedProcess,
  upgrade,
  type UpgradeCommand,
  type UpgradeHost,
  type RestartLimits,
} from '@app/cluster-admin';
import type { KeptBuilds } from './kept-builds.js';
import type { Launch } from '../supervisor/supervised-process.js';
import { SupervisedRestarts, type SupervisedRestartsPorts } from './supervised-restarts.js';

export interface SupervisedUpgradesPorts extends SupervisedRestartsPorts {
  readonly kept: KeptBuilds;
  /** Called when `builds` has changed. */
  readonly record: () => void;
}

export class SupervisedUpgrades extends SupervisedRestarts<SupervisedUpgradesPorts> implements UpgradeHost {
  /** The release of the supervisor itself. */
  get ownRelease(): string {
    return this.ports.kept.first;
  }

  /** For a process that is new: it runs what its zone runs. */
  programFor(child: PlannedProcess): Pick<Launch, 'entry' | 'release'> {
    return this.#programOf(
      child,
      this.ports.children().find(({ plan }) => plan.zone === child.zone)?.launch.release ?? this.ownRelease,
    );
  }

  #programOf({ role }: PlannedProcess, release: string): Pick<Launch, 'entry' | 'release'> {
    return { entry: this.ports.kept.programOf(role, release), release };
  }

  /** Once the cluster is ready, its release is one to return to. */
  markServing(): void {
    const { untried: _, ...builds } = this.builds;
    this.builds = builds;
  }

  /** @throws CommandError with the reason, and how to go on */
  async run(command: UpgradeCommand, say: (line: string) => void, limits: RestartLimits): Promise<void> {
    try {
      await upgrade(this, command, say, limits);
    } finally {
      this.ports.kept.removeUnused(this.#releasesInUse);
    }
  }

  // ---- for upgrade.ts

  get builds(): BuildsRecord {
    return this.ports.kept.record;
  }

  set builds(builds: BuildsRecord) {
    this.ports.kept.record = builds;
    this.ports.record();
  }

  keepBuild(directory: string): string {
    return this.ports.kept.add(directory, this.#releasesInUse);
  }

  restart(names: readonly string[], release: string): Promise<string | null> {
    return this.restartAs(names, ({ plan, launch }) => ({ ...launch, ...this.#programOf(plan, release) }));
  }

  get #releasesInUse(): ReadonlySet<string> {
    return new Set(this.ports.children().flatMap(({ record, launch }) => [record.release ?? [], launch.release ?? []].flat()));
  }
}
