/**
 * The clock of one simulated process. The process can be paused, as by SIGSTOP or a long garbage collection: time keeps passing,
 * and overdue timers fire as soon as the process resumes. The timers of a killed process never fire.
 */
import { Activity, type Cancel, type Clock } from '@app/time';

export class ProcessClock implements Clock {
  #backlog: (() => void)[] | null = null;
  #isDead = false;

  readonly activity: Activity | undefined;

  constructor(
    private readonly inner: Clock,
    mayIdle = false,
  ) {
    this.activity = mayIdle ? new Activity(this) : undefined;
    this.activity?.start();
  }

  wallMs(): number {
    return this.inner.wallMs();
  }

  monotonicMs(): number {
    return this.inner.monotonicMs();
  }

  after(delayMs: number, task: () => void): Cancel {
    let isCancelled = false;
    const due = (): void => {
      if (isCancelled || this.#isDead) return;
      if (this.#backlog === null) task();
      else this.#backlog.push(due);
    };
    const cancel = this.inner.after(delayMs, due);
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  stop(): void {
    this.#backlog ??= [];
  }

  goOn(): void {
    const backlog = this.#backlog ?? [];
    this.#backlog = null;
    for (const task of backlog) this.inner.after(0, task);
  }

  kill(): void {
    this.#isDead = true;
  }
}
