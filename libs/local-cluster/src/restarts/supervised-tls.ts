/** What the supervisor does for TLS between processes: it makes their certificates, renews them, and restarts processes in another mode. */
import { certificateDirectory } from '@app/certificates';
import type { TlsMode } from '@app/environment';
import type { WireNetwork } from '@app/wire';
import {
  type PlannedProcess,
  certify,
  type Named,
  networkFor,
  OWN_CALLS,
  changeTls,
  type TlsHost,
  type RestartLimits,
} from '@app/cluster-admin';
import { SupervisedRestarts, type SupervisedRestartsPorts } from './supervised-restarts.js';

export interface SupervisedTlsPorts extends SupervisedRestartsPorts {
  /** Of the cluster's certificates. */
  readonly directory: string;
  readonly clusterId: string;
  /** The mode of the last run, or the one that was asked for. */
  readonly mode: TlsMode;
  readonly say: (line: string) => void;
  /** Called when the mode has changed. */
  readonly record: () => void;
}

const RENEWAL_CHECK_MS = 24 * 60 * 60 * 1000;

export class SupervisedTls extends SupervisedRestarts<SupervisedTlsPorts> implements TlsHost {
  #mode: TlsMode;
  readonly #renewal: NodeJS.Timeout;

  constructor(ports: SupervisedTlsPorts) {
    super(ports);
    this.#mode = ports.mode;
    this.#renewal = setInterval(() => this.#renew(), RENEWAL_CHECK_MS).unref();
  }

  stop(): void {
    clearInterval(this.#renewal);
  }

  /** The settings of a process, which has its certificate then. */
  environmentFor(child: Named, mode = this.#mode): NodeJS.ProcessEnv {
    if (child.role === 'round-robin') return {};
    if (mode === 'off') return { TRIPTYCH_TLS: mode, TRIPTYCH_TLS_DIR: undefined };
    certify(this.ports, [child]);
    return { TRIPTYCH_TLS: mode, TRIPTYCH_TLS_DIR: certificateDirectory(this.ports.directory, child) };
  }

  /** For calls of the supervisor's own. */
  network(): WireNetwork {
    return networkFor(this.#mode, this.ports);
  }

  /** @throws CommandError with the reason */
  change(mode: TlsMode, say: (line: string) => void, limits: RestartLimits): Promise<void> {
    return changeTls(this, mode, say, limits);
  }

  #renew(): void {
    if (this.#mode === 'off') return;
    try {
      certify(this.ports, []);
    } catch (error) {
      this.ports.say(`warning: ${(error as Error).message}`);
    }
  }

  // ---- for tls-change.ts

  get mode(): TlsMode {
    return this.#mode;
  }

  set mode(mode: TlsMode) {
    this.#mode = mode;
    this.ports.record();
  }

  modeOf(name: string): TlsMode {
    const child = this.ports.children().find(({ plan }) => plan.name === name);
    return (child?.launch.environment['TRIPTYCH_TLS'] as TlsMode | undefined) ?? 'off';
  }

  restart(names: readonly string[], mode: TlsMode): Promise<string | null> {
    return this.restartAs(names, ({ plan, launch }) => ({
      ...launch,
      environment: { ...launch.environment, ...this.environmentFor(plan, mode) },
    }));
  }
}
