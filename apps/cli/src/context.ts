import type { Environment } from '@app/environment';
import type { Output } from '@app/terminal';

/** Everything that a command takes from its process, so that tests can run commands in-process. */
export interface Context {
  readonly environment: Environment;
  readonly output: Output;
  /** The directory of the running build, which contains `apps/` and `build.json`. */
  readonly build: string;
  /** A command sets this to 1 if its work is incomplete or its verdict is negative. To fail with a message, it throws. */
  exitCode: number;
  /** Gives the process the lowest CPU priority. Absent if the command does not own its process. */
  readonly lowerPriority?: () => void;
  /** After this call, a failed write to standard output ends the process with `message` and exit code 1. */
  readonly failOnOutputError?: (message: string) => void;
}
