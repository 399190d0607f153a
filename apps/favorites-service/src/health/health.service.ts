import { ADMIN_API, callTo } from '@app/admin-api';
import { CLUSTER_AGENT, type StoreAgent } from '@app/cluster-agent';
import { Ballast } from '@app/files';
import type { ProcessStatus } from '@app/metrics';
import { RUNNING_NODE, StoreTransport } from '@app/store/module';
import type { RunningNode } from '@app/store/server';
import { systemClock } from '@app/time';
import { Inject, Injectable } from '@nestjs/common';
import { BackupScheduler } from '../backup/backup-scheduler.js';
import { MembershipService } from '../membership/membership.service.js';
import { NodeNetwork } from '../node/node-network.js';
import { STORE_NODE_OPTIONS, type StoreNodeOptions } from '../store-node-options.js';
import { watchStorage } from './storage-watch.js';
import { type StoreMonitor, storeMonitor } from './store-monitor.js';
import { podNotReadyReason } from './store-readiness.js';

const READ_STATE = callTo(ADMIN_API.storeState, { timeoutMs: 2_000 });

/** Monitors the node and its storage until the node drains. Call its methods only after the node has started to listen. */
@Injectable()
export class HealthService {
  #monitor: StoreMonitor;

  constructor(
    @Inject(STORE_NODE_OPTIONS) private readonly options: StoreNodeOptions,
    @Inject(RUNNING_NODE) private readonly running: RunningNode,
    @Inject(CLUSTER_AGENT.store) private readonly agent: StoreAgent | null,
    private readonly network: NodeNetwork,
    private readonly membership: MembershipService,
    private readonly backups: BackupScheduler,
    private readonly transport: StoreTransport,
  ) {
    transport.onListening(() => this.#start());
  }

  status(): ProcessStatus {
    return this.#monitor.status();
  }

  /** Returns null if the node is ready. */
  notReadyReason(): string | null {
    return this.#monitor.notReadyReason();
  }

  podNotReadyReason(): Promise<string | null> {
    return podNotReadyReason(this.#monitor.condition(), async (peer) => {
      const report = await this.agent?.call(peer, READ_STATE).catch(() => undefined);
      return (report?.storage?.state ?? 'open') !== 'open';
    });
  }

  #start(): void {
    const { running, options } = this;
    const { configuration, log, die } = options;
    const { tls: network, connections, blackHoles } = this.network;
    const joinFailure = (): string | null => this.membership.joinFailure;
    this.#monitor = storeMonitor({
      running,
      joinFailure,
      otherProblems: () => [...this.backups.problems(), ...(this.agent?.problems() ?? []), ...(blackHoles?.problems() ?? [])],
      zone: configuration.zone,
      network,
      connections,
      log,
      clock: systemClock,
    });
    const unwatch = watchStorage({
      engine: running.engine,
      ballast: new Ballast(configuration.dataDirectory),
      headroomBytes: () => running.reserve?.state.headroomBytes ?? Infinity,
      clock: systemClock,
      log,
      die,
    });
    this.transport.onDraining(() => {
      unwatch();
      blackHoles?.stop();
      this.#monitor.stop();
    });
  }
}
