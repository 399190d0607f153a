/** Decides which abandoned writes the guarantee covers. libs/history then checks that none of them undid a later write. */
import type { Operation, WriteOperation } from '@app/history';
import type { FaultSpan } from '../faults/fault-injector.js';
import type { Evidence } from './evidence.js';

/** Returns the history without the `settledByMs` of writes that were abandoned under overload, or while several zones were faulty. */
export function coveredHistory({ history, spans }: Pick<Evidence, 'history' | 'spans'>): Operation[] {
  return history.map((operation) => {
    if (!isAbandoned(operation)) return operation;
    // A fault that never ended has the end time NaN.
    const during = spans.filter(({ startMs, endMs }) => startMs <= operation.settledByMs! && !(endMs < operation.startMs));
    return during.some(isOverload) || new Set(during.flatMap(({ faultyZones }) => faultyZones)).size > 1
      ? { ...operation, settledByMs: undefined }
      : operation;
  });
}

/** Counts the abandoned writes that were checked: those whose acknowledged reversal began after their `settledByMs`. */
export function reversedCount(history: readonly Operation[]): number {
  const writes = history.filter((operation) => operation.kind !== 'read');
  const bySession = Map.groupBy(writes, ({ session }) => session);
  return writes.filter(isAbandoned).filter(({ session, kind, settledByMs }) => {
    const last = bySession.get(session)!.at(-1)!;
    return last.kind !== kind && last.outcome === 'acknowledged' && last.startMs > settledByMs!;
  }).length;
}

const isAbandoned = (operation: Operation): operation is WriteOperation =>
  operation.kind !== 'read' && operation.settledByMs !== undefined;

const isOverload = ({ fault }: FaultSpan): boolean => fault.kind === 'load' && fault.factor > 1;
