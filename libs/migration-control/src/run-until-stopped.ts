/** Ends the process promptly after SIGTERM or Ctrl-C, whatever the command is waiting for. */
import { onStopSignals } from '@app/runtime';

/**
 * Time to withdraw reports, and for a cutover to release the writes that it holds. After that, the gateways do both themselves.
 */
const CLEAN_UP_MS = 3_000;

/**
 * Runs the command and sets the exit code. After a signal, the code is 1 unless the command still returns 0.
 * @param command returns its exit code, and should end soon after its signal is aborted
 * @throws what the command throws before a signal
 */
export async function runUntilStopped(command: (ending: AbortSignal) => Promise<number>): Promise<void> {
  const ending = new AbortController();
  const exitStopped = (): never => {
    console.error(`triptych: stopped by ${String(ending.signal.reason)} before the command was complete`);
    process.exit(1);
  };
  onStopSignals((signal) => {
    ending.abort(signal);
    setTimeout(exitStopped, CLEAN_UP_MS).unref();
  }, exitStopped);
  const code = await command(ending.signal).catch((error: unknown) => {
    if (!ending.signal.aborted) throw error;
    return 1;
  });
  process.exitCode = code;
  if (!ending.signal.aborted) return;
  // Abandoned connections would keep the process alive.
  if (code === 0) process.exit(0);
  exitStopped();
}
