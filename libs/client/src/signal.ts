/** A minimal substitute for `AbortController`, which old browsers lack. Its signal works with the client's calls, not with `fetch`. */
import type { AbortSignalLike } from './platform.js';

export function newSignal(): { readonly signal: AbortSignalLike; readonly abort: () => void } {
  const listeners = new Set<() => void>();
  const signal = {
    aborted: false,
    addEventListener: (_: 'abort', listener: () => void) => void listeners.add(listener),
    removeEventListener: (_: 'abort', listener: () => void) => void listeners.delete(listener),
  };
  const abort = (): void => {
    if (signal.aborted) return;
    signal.aborted = true;
    listeners.forEach((listener) => listener());
  };
  return { signal, abort };
}
