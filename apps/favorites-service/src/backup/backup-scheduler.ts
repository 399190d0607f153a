import { Inject, Injectable } from '@nestjs/common';
import type { BackupSchedule } from '@app/admin-api';
import { CLUSTER_AGENT, isRestorePending, type StoreAgent } from '@app/cluster-agent';
import type { ProcessProblem } from '@app/metrics';
import { StoreNode } from '@app/store';
import { StoreTransport } from '@app/store/module';
import { pollTimers, repeat } from '@app/time';
import { BackupProcess } from './backup-process.js';
import { candidatesIn, isDue, lastRunIn, runAfter, runnerOf, scheduleProblem } from './backup-runner.js';
import { SharedHistories } from './shared-histories.js';

const CHECK_EVERY_MS = 1_000;
/** Longer than the interval between the checks of an idle process. */
const WAKE_EARLY_MS = 10_000;
/** A stuck run must not block later runs. The next run resumes the copy. */
const RUN_TIMEOUT_MS = 3 * 60 * 60 * 1_000;

/** Runs the cluster's backup schedule whenever this node is the runner (backup-runner.ts). */
@Injectable()
export class BackupScheduler {
  #running: { readonly sinceMs: number; readonly stop: AbortController } | null = null;
  #hasRun = false;

  constructor(
    @Inject(CLUSTER_AGENT.store) private readonly agent: StoreAgent | null,
    private readonly node: StoreNode,
    private readonly process: BackupProcess,
    private readonly histories: SharedHistories,
    transport: StoreTransport,
  ) {
    if (agent === null) return;
    transport.onListening(() => {
      const cancel = repeat(
        pollTimers(agent.clock),
        () => CHECK_EVERY_MS,
        () => this.#check(agent),
      );
      transport.onDraining(() => {
        cancel();
        this.#running?.stop.abort();
      });
    });
  }

  /** Only the runner reports a problem, so that `status` shows it once. */
  problems(): ProcessProblem[] {
    const { agent } = this;
    const schedule = agent && this.#ownSchedule(agent);
    const detail = schedule && scheduleProblem(schedule, lastRunIn(agent.state), agent.clock.wallMs());
    return detail === null ? [] : [{ kind: 'backup', detail }];
  }

  #check(agent: StoreAgent): void {
    if (this.#running !== null) {
      if (this.#running.sinceMs !== agent.state.get('backup-schedule')?.sinceMs) this.#running.stop.abort();
      return;
    }
    const schedule = this.#ownSchedule(agent);
    // A late backup would put more writes at risk than the schedule allows, so an idle node wakes before its run.
    if (schedule !== null && isDue(schedule, lastRunIn(agent.state), agent.clock.wallMs() + WAKE_EARLY_MS))
      agent.clock.activity?.note();
    // A run on copied directories stops and says why, which the operator of a staging cluster should see at once.
    const isNewCopy = !this.#hasRun && this.histories.isCopy;
    if (schedule === null || !(isNewCopy || isDue(schedule, lastRunIn(agent.state), agent.clock.wallMs()))) return;
    this.#hasRun = true;
    const stop = new AbortController();
    this.#running = { sinceMs: schedule.sinceMs, stop };
    void this.#run(agent, schedule, stop.signal).finally(() => (this.#running = null));
  }

  /**
   * Returns the schedule if this node is the runner. Returns null during a restore, because a backup would then contain incomplete
   * lists.
   */
  #ownSchedule(agent: StoreAgent): BackupSchedule | null {
    const schedule = agent.state.get('backup-schedule');
    if (schedule === undefined || isRestorePending(agent.state) || this.node.standing === 'unknown') return null;
    const { peers, membership } = this.node.stats();
    const withAgent = new Set(agent.processes().map(({ name }) => name));
    const up = candidatesIn(membership.members, (node) => peers[node]?.state !== 'down');
    return runnerOf(
      up.filter((node) => withAgent.has(node)),
      lastRunIn(agent.state),
    ) === this.node.id
      ? schedule
      : null;
  }

  async #run(agent: StoreAgent, schedule: BackupSchedule, signal: AbortSignal): Promise<void> {
    const { clock, log, state } = agent;
    const { to, sinceMs } = schedule;
    const startedAtMs = clock.wallMs();
    const failure = await this.process.run(schedule, RUN_TIMEOUT_MS, signal);
    if (signal.aborted) return;
    const endedAtMs = clock.wallMs();
    if (failure === null) log.info({ to, durationMs: endedAtMs - startedAtMs }, 'scheduled backup completed');
    await agent
      .write({ 'backup-run': runAfter(lastRunIn(state), { sinceMs, node: this.node.id, startedAtMs, endedAtMs, failure }) })
      .catch((error: Error) => log.warn({ reason: error.message }, 'could not share the result of the scheduled backup'));
  }
}
