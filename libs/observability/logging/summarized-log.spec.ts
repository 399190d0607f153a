import { SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import { type LogLine, SummarizedLog } from './summarized-log.js';
import { recordedLog } from './testing/recorded-log.js';

function scene(kindsMax = 10) {
  const clock = new SimClock();
  const { log, lines } = recordedLog();
  return { clock, lines, summaries: new SummarizedLog(log, clock, { intervalMs: 1_000, kindsMax }) };
}

const failure = (attempt: number): LogLine => ({ level: 'warn', message: 'it failed', fields: { attempt } });

describe('a summarized log', () => {
  it('logs the first event at once, and the rest as one count per interval', () => {
    const { clock, lines, summaries } = scene();
    for (let attempt = 1; attempt <= 400; attempt++) summaries.record('failure', failure(attempt));
    expect(lines).toEqual([{ level: 'warn', msg: 'it failed', attempt: 1, count: 1 }]);
    clock.advance(1_000);
    summaries.record('failure', failure(401), 5);
    clock.advance(1_000);
    expect(lines.slice(1)).toEqual([
      { level: 'warn', msg: 'it failed', attempt: 400, count: 399, repeated: true },
      { level: 'warn', msg: 'it failed', attempt: 401, count: 5, repeated: true },
    ]);
  });

  it('logs at once again after a quiet interval', () => {
    const { clock, lines, summaries } = scene();
    summaries.record('failure', failure(1));
    clock.advance(1_000);
    summaries.record('failure', failure(2));
    expect(lines.map(({ attempt, repeated }) => [attempt, repeated])).toEqual([
      [1, undefined],
      [2, undefined],
    ]);
  });

  it('counts all kinds past its limit together, and loses no event', () => {
    const { clock, lines, summaries } = scene(3);
    for (let attempt = 0; attempt < 10_000; attempt++) summaries.record(`kind ${attempt}`, failure(attempt));
    clock.advance(1_000);
    expect(lines.map(({ count }) => count)).toEqual([1, 1, 1, 1, 9_996]);
    expect(lines.at(-1)).toMatchObject({ includesOtherKinds: true });
  });

  it('logs pending counts when it is flushed, and nothing later', () => {
    const { clock, lines, summaries } = scene();
    for (const attempt of [1, 2, 3]) summaries.record('failure', failure(attempt));
    summaries.flush();
    clock.advance(5_000);
    expect(lines.map(({ count }) => count)).toEqual([1, 2]);
  });
});
