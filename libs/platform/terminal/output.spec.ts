import { SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { streamOutput } from './output.js';

function outputOn(stream: { isTTY?: boolean; columns?: number }) {
  const written = { out: '', err: '' };
  const clock = new SimClock();
  const stdout = { write: (text: string) => (written.out += text) };
  const output = streamOutput(stdout, { ...stream, write: (text: string) => (written.err += text) }, clock);
  return { output, written, clock };
}

it('writes a plain line with an estimate every 5 seconds if standard error is not a terminal', () => {
  const { output, written, clock } = outputOn({});
  const progress = output.progress({ label: 'copying', unit: 'lists', total: 200 });
  progress.update({ done: 50 });
  clock.advance(5_000);
  progress.update({ done: 51, total: 5_100, detail: 'node a1' });
  clock.advance(5_000);
  progress.end();
  clock.advance(60_000);
  expect(written).toEqual({
    out: '',
    err: 'copying: 25% 50/200 lists, about 15 s left\ncopying: 1% 51/5100 lists, about 17 min left, node a1\n',
  });
});

it('redraws a bar on a terminal, and erases it before a line and at the end', () => {
  const { output, written, clock } = outputOn({ isTTY: true });
  const progress = output.progress({ label: 'restoring', total: 4 });
  progress.update({ done: 1 });
  clock.advance(200);
  output.warn('a warning');
  clock.advance(200);
  progress.end();
  const bar = 'restoring [#####---------------] 25%';
  expect(written.err.split('\r\u001B[K')).toEqual(['', `${bar}, about 1 s left`, 'a warning\n', `${bar}, about 2 s left`, '']);
});

it('shows a count without a bar if the total is unknown, and never fills the last column', () => {
  const { output, written, clock } = outputOn({ isTTY: true, columns: 21 });
  output.progress({ label: 'reading', unit: 'rows' }).update({ done: 7 });
  clock.advance(200);
  expect(written.err).toBe('\r\u001B[Kreading 7 rows, 1 s ');
});

it('shows nothing for a task that ends quickly', () => {
  const { output, written, clock } = outputOn({});
  output.progress({ label: 'copying' }).end();
  clock.advance(60_000);
  expect(written.err).toBe('');
});
