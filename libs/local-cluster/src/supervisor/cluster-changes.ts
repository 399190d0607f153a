/**
 * Long changes of a running cluster: of its members, its release and its TLS. They run one at a time, because each relies on the processes
 * that another would restart, add or remove. Only the cancelling of a membership change runs beside it.
 */
import { CommandError, commandTo } from '@app/terminal';
import type { TlsMode } from '@app/environment';
import { changeMembers, type MemberCommand, type MemberHost, type UpgradeCommand } from '@app/cluster-admin';
import type { SupervisedTls } from '../restarts/supervised-tls.js';
import type { SupervisedUpgrades } from '../restarts/supervised-upgrades.js';

type Kind = 'upgrade' | 'tls' | 'members' | 'cancel';

export interface ClusterChangesPorts {
  readonly members: MemberHost;
  /** Null if the programs are run in place. */
  readonly upgrades: SupervisedUpgrades | null;
  readonly tls: SupervisedTls;
  /** Time for a restarted zone to serve in full again. */
  readonly returnTimeoutMs: number;
  /** Aborted when the cluster stops. */
  readonly ending: AbortSignal;
}

/** All methods: @throws CommandError with the reason */
export class ClusterChanges {
  readonly #running = new Set<Kind>();

  constructor(private readonly ports: ClusterChangesPorts) {}

  async changeMembers(command: MemberCommand, say: (line: string) => void): Promise<void> {
    const { members, ending } = this.ports;
    this.#refuseDuringRestarts('an upgrade is in progress');
    const kind = command.kind === 'cancel' ? 'cancel' : 'members';
    if (this.#running.has(kind)) {
      throw new CommandError(
        kind === 'cancel' ? 'the change is already being cancelled' : 'another membership change is in progress',
      );
    }
    await this.#run(kind, () => changeMembers(members, command, say, ending));
  }

  /** @param left aborted when nobody waits for the end any more */
  async upgrade(command: UpgradeCommand, say: (line: string) => void, left: AbortSignal): Promise<void> {
    const { upgrades } = this.ports;
    if (upgrades === null)
      throw new CommandError(`this cluster has no copy of its programs to upgrade: stop it and run ${commandTo('start')}`);
    this.#refuseDuringRestarts('another upgrade is in progress; one that was interrupted ends when its zone has started again');
    this.#refuseDuringMemberChange();
    await this.#run('upgrade', () => upgrades.run(command, say, this.#limits(left)));
  }

  /** @param left as above */
  async changeTls(mode: TlsMode, say: (line: string) => void, left: AbortSignal): Promise<void> {
    this.#refuseDuringRestarts('an upgrade is in progress');
    this.#refuseDuringMemberChange();
    await this.#run('tls', () => this.ports.tls.change(mode, say, this.#limits(left)));
  }

  async #run(kind: Kind, change: () => Promise<void>): Promise<void> {
    this.#running.add(kind);
    try {
      await change();
    } finally {
      this.#running.delete(kind);
    }
  }

  #limits(left: AbortSignal) {
    const { returnTimeoutMs, ending } = this.ports;
    return { returnTimeoutMs, ending: AbortSignal.any([left, ending]) };
  }

  #refuseDuringRestarts(duringUpgrade: string): void {
    if (this.#running.has('upgrade')) throw new CommandError(duringUpgrade);
    if (this.#running.has('tls')) throw new CommandError('processes are being restarted to change TLS: wait until that ends');
  }

  #refuseDuringMemberChange(): void {
    if (this.#running.has('members') || this.#running.has('cancel')) {
      throw new CommandError('a membership change is in progress: wait until it ends, or cancel it');
    }
  }
}
