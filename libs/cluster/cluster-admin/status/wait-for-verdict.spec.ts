import { expect, it } from 'vitest';
import { plainOutput } from '@app/terminal';
import { ClusterUnreachable } from '../remote/entry-point.js';
import { waitForVerdict } from './wait-for-verdict.js';

it('presents closed admin ports as a start while it waits, and as a failure at the end', async () => {
  const shown: unknown[] = [];
  const progress = () => ({ update: ({ detail }: { detail?: string | undefined }) => void shown.push(detail), end() {} });
  const check = () => Promise.reject(new ClusterUnreachable('no store node responds: ECONNREFUSED'));
  await expect(waitForVerdict(check, 450, { ...plainOutput(() => {}), progress })).rejects.toThrow('ECONNREFUSED');
  expect(new Set(shown)).toEqual(new Set(['the store nodes cannot be reached yet, and may be starting']));
});
