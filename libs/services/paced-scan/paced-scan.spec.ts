import { concatMap, map, type Observable, of, Subject, throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { pause } from '@app/circuit';
import { serviceContext, TriptychError } from '@app/contracts';
import type { TableScan } from '@app/list-store';
import { SimClock } from '@app/time';
import { pacedScan } from './paced-scan.js';

const PART = { table: 'user-sets', part: 0, parts: 1 };
const PAGES = [['a', 'b'], [], ['c', 'd']];
const DOWN = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'down');

function table(pageMs = 1) {
  const clock = new SimClock();
  const log: string[] = [];
  const failures = new Map<number, Error[]>();
  const note = (what: string): void => void log.push(`${what}@${clock.monotonicMs()}`);
  const engine: TableScan = {
    scan: ({ after = '0' }) => {
      const at = Number(after);
      note(`page ${at}`);
      const failure = failures.get(at)?.shift();
      const page = { rows: PAGES[at]!.map((row) => ({ row, version: '' })), next: at + 1 < PAGES.length ? `${at + 1}` : null };
      return pause(clock, pageMs).pipe(concatMap(() => (failure ? throwError(() => failure) : of(page))));
    },
  };
  return {
    clock,
    log,
    failures,
    ports: { engine, context: () => serviceContext('test', Infinity) },
    taking:
      (ms: number) =>
      ({ row }: { readonly row: string }) =>
        pause(clock, ms).pipe(map(() => row)),
    run: (scan$: Observable<string>): string => {
      scan$.subscribe({ next: note, error: (error: Error) => note(error.message), complete: () => note('end') });
      clock.advance(60_000);
      return log.join(', ');
    },
  };
}

describe('a paced scan', () => {
  it('reads a page only once the work on the previous one has ended', () => {
    const { ports, taking, run } = table();
    expect(run(pacedScan({ ...ports, concurrency: 2 }, PART, taking(10)))).toBe(
      'page 0@0, a@11, b@11, page 1@11, page 2@12, c@23, d@23, end@23',
    );
  });

  it('needs a permit for each row that it does not skip', () => {
    const { clock, ports, run } = table();
    const scan$ = pacedScan({ ...ports, permit: () => pause(clock, 100) }, PART, ({ row }) => (row === 'b' ? of(row) : null));
    expect(run(scan$)).toBe('page 0@0, b@101, page 1@101, page 2@102, end@103');
  });

  it.each([
    [0, 'page 0@0, a@10, page 1@20, page 2@30, end@40'],
    [20, 'page 0@0, a@100, page 1@160, page 2@240, end@320'],
    [5_000, 'page 0@0, a@11000, page 1@12000, page 2@18000, end@24000'],
  ])('rests in proportion to steps of %i ms, within bounds', (ms, expected) => {
    const { clock, ports, taking, run } = table(ms);
    const share = { clock, fraction: 0.25 };
    expect(run(pacedScan({ ...ports, share }, PART, (row) => (row.row === 'a' ? taking(ms)(row) : null)))).toBe(expected);
  });

  it.each([
    [[DOWN], 'page 2@103, c@104, d@104, end@104'],
    [[DOWN, DOWN], 'page 2@103, down@104'],
    [[new TriptychError('REQUEST_INVALID', 'invalid')], 'invalid@3'],
  ])('reads only the failed page again, if the store is at fault (%#)', (errors, end) => {
    const { clock, ports, failures, run } = table();
    failures.set(2, errors);
    const scan$ = pacedScan({ ...ports, retries: { clock, count: 1, pauseMs: 100 } }, PART, ({ row }) => of(row));
    expect(run(scan$)).toBe(`page 0@0, a@1, b@1, page 1@1, page 2@2, ${end}`);
  });

  it('ends when it is unsubscribed', () => {
    const { clock, ports, log } = table();
    const work$ = new Subject<never>();
    const running = pacedScan(ports, PART, () => work$).subscribe();
    clock.advance(10);
    running.unsubscribe();
    expect(work$.observed).toBe(false);
    work$.complete();
    clock.advance(10);
    expect(log).toEqual(['page 0@0']);
  });
});
