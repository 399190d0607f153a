import { expect, it, onTestFinished, vi } from 'vitest';
import { saveMemoryWhenIdle } from './admin.js';

it.each([
  [undefined, 5_000],
  [10, 10],
])('takes the released argument %s, and checks a quiet process every %i ms', (argument, intervalMs) => {
  vi.spyOn(performance, 'eventLoopUtilization').mockReturnValue({ idle: 1, active: 0, utilization: 0 });
  vi.useFakeTimers({ toFake: ['setTimeout', 'setInterval'] });
  onTestFinished(() => void vi.restoreAllMocks().useRealTimers());
  const repeat = vi.spyOn(globalThis, 'setInterval');
  saveMemoryWhenIdle(argument);
  const [check, everyMs] = repeat.mock.calls[0]!;
  expect(everyMs).toBe(intervalMs);
  expect(check).not.toThrow();
});
