/** Runs npm and captures its standard error. */
import { spawn } from 'node:child_process';

/**
 * @param {string[]} args
 * @param {{ cwd: string, quiet?: boolean }} options `quiet` hides npm's output
 * @returns {Promise<{ code: number, stderr: string }>} `code` is -1 if npm was not found
 */
export async function runNpm(args, { cwd, quiet = false }) {
  // Run npm with the Node that launched it, because the Node in node_modules may be about to be replaced.
  const { npm_execpath: npm, npm_node_execpath: npmNode } = process.env;
  const [command, first] = npm?.endsWith('npm-cli.js') && npmNode ? [npmNode, [npm]] : ['npm', []];
  const child = spawn(command, [...first, ...args], { cwd, stdio: ['ignore', quiet ? 'ignore' : process.stderr, 'pipe'] });
  let stderr = '';
  child.stderr.on('data', (chunk) => {
    if (!quiet) process.stderr.write(chunk);
    stderr += chunk;
  });
  const code = await new Promise((resolve) => {
    child.on('error', () => resolve(-1));
    child.on('close', resolve);
  });
  return { code, stderr };
}
