import { ConfigurationError } from '@app/environment';
import { CommandError } from '@app/terminal';
import { runCommand } from './certificates-command.js';

try {
  runCommand(process.argv.slice(2), Date.now(), (line) => console.log(line));
} catch (error) {
  // What the system refuses (a directory that may not be written) has a code.
  if (!(error instanceof CommandError || error instanceof ConfigurationError || (error instanceof Error && 'code' in error)))
    throw error;
  console.error(`triptych: ${error.message}`);
  process.exitCode = 1;
}
