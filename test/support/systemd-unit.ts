import { readFileSync } from 'node:fs';
import path from 'node:path';

/**
 * Returns what the unit of a project from `triptych new app` runs, with a test's directories.
 * @param credentials stands for the directory in which systemd provides the file `triptych`
 */
export function unitOf(project: string, credentials: string): { command: string[]; variables: Record<string, string> } {
  const name = path.basename(project);
  const unit = readFileSync(path.join(project, `deploy/${name}.service`), 'utf8')
    .replaceAll(`/usr/local/lib/${name}/current`, project)
    .replaceAll(/%[dT]/g, credentials);
  const wordsOf = (setting: string): string[] =>
    unit.match(new RegExp(`(?<=^${setting}=).*`, 'gm'))!.flatMap((line) => line.split(' '));
  return { command: wordsOf('ExecStart'), variables: Object.fromEntries(wordsOf('Environment').map((word) => word.split('='))) };
}
