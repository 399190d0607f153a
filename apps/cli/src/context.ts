import type { Environment } from '@app/environment';
import type { Output } from '@app/terminal';

/** Everything that a command takes from its process, so that tests can run commands in-process. */
export interface Context {
  readonly environment: Environment;
  readonly output: Output;
  /** The directory of the running build, which contains `apps/` and `build.json`. */
  readonly build: string;
  /** A command sets this to 1 if it did less than it was asked, or its verdict is negative. To fail with a message, it throws. */
  exitCode: number;
}
