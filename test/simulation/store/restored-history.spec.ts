import { expect, it } from 'vitest';
import { HistoryRecorder } from '@app/history';
import { resumed } from './restored-history.js';

it('an unfinished write stays unknown in a restored history if a retry is rejected, because the device retries again', () => {
  const [original, restored] = [new HistoryRecorder(() => 0), new HistoryRecorder(() => 1)];
  const write = resumed(original.beginWrite({ kind: 'add', session: 's', user: 'ann', film: 'f', level: 'QUORUM' }), restored);
  restored.ended(write, 'refused');
  expect(write.outcome).toBe('unknown');
});
