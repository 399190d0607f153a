/** The Python environment that .ci/run creates from python-requirements.txt, for cqlsh and for clients in other languages. */
import { execFile, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';

const VENV = path.join(process.env['XDG_CACHE_HOME'] || path.join(homedir(), '.cache'), 'triptych/python-client');
export const PYTHON = path.join(VENV, 'bin/python');

/** Why the environment cannot be used, or null. */
export const NO_PYTHON: string | null =
  spawnSync(PYTHON, ['-c', 'import cqlshlib, openapi_python_client, requests']).status === 0
    ? null
    : `run python3 -m venv --clear ${VENV} && ${VENV}/bin/pip install -r test/support/python-requirements.txt`;

/** Generates the package `triptych_api` in `directory`, from an OpenAPI document. */
export async function generatePythonClient(document: string, directory: string): Promise<void> {
  writeFileSync(path.join(directory, 'api.json'), document);
  // The hooks only format the code.
  writeFileSync(path.join(directory, 'generator.yaml'), 'post_hooks: []\n');
  const flags = '--path api.json --config generator.yaml --meta none --output-path triptych_api --fail-on-warning';
  await promisify(execFile)(PYTHON, ['-m', 'openapi_python_client', 'generate', ...flags.split(' ')], { cwd: directory });
}
