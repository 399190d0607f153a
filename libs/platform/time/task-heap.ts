/** A binary heap of tasks, ordered by due time and then by insertion order. Each runs in the async context that added it. */
import { type AsyncContext, captureAsyncContext } from './async-context.js';

export interface Task {
  readonly dueMs: number;
  readonly order: number;
  /** Null once the task has run or been cancelled, as is `context`. */
  run: (() => void) | null;
  context: AsyncContext | null;
}

/** The heap is compacted when cancelled tasks exceed both this number and the number of pending tasks. */
const CANCELLED_MAX = 1_000;

export class TaskHeap {
  /** Number of tasks that have been neither run nor cancelled. */
  pending = 0;
  #order = 0;
  #heap: Task[] = [];

  add(dueMs: number, run: () => void): Task {
    const task = { dueMs, order: this.#order++, run, context: captureAsyncContext() };
    this.pending++;
    this.#push(task);
    return task;
  }

  /** Cancels a task if it is still pending. It may stay in the heap, because skipping it is cheaper than finding it. */
  cancel(task: Task): void {
    if (task.run === null) return;
    task.run = task.context = null;
    this.pending--;
    while (this.#heap.length > 0 && this.#heap[this.#heap.length - 1]!.run === null) this.#heap.length--;
    const cancelledCount = this.#heap.length - this.pending;
    if (cancelledCount <= CANCELLED_MAX || cancelledCount <= this.pending) return;
    // A sorted array is a valid heap.
    this.#heap = this.#heap.filter(({ run: left }) => left !== null).sort((a, b) => a.dueMs - b.dueMs || a.order - b.order);
  }

  get next(): Task | undefined {
    const heap = this.#heap;
    while (heap.length > 0 && heap[0]!.run === null) this.#pop();
    return heap[0];
  }

  /** Removes `next`, which must exist, and runs it. */
  runNext(): void {
    const task = this.#heap[0]!;
    const { run, context } = task;
    this.#pop();
    task.run = task.context = null;
    this.pending--;
    context!.runInAsyncScope(run!);
  }

  #push(task: Task): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(task);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if ((task.dueMs - heap[parent]!.dueMs || task.order - heap[parent]!.order) > 0) break;
      heap[at] = heap[parent]!;
      at = parent;
    }
    heap[at] = task;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop()!;
    if (heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      let next = heap[child]!;
      const other = heap[child + 1];
      if (other !== undefined && (other.dueMs - next.dueMs || other.order - next.order) < 0) {
        child++;
        next = other;
      }
      if ((next.dueMs - last.dueMs || next.order - last.order) > 0) break;
      heap[at] = next;
      at = child;
    }
    heap[at] = last;
  }
}
