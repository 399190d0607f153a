/** Errors that occur before a program starts. This file imports no packages, because it runs before they are installed. */

const OLDEST_NODE_MAJOR = 20;
const NETWORK_FAILURE =
  /\b(ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ECONNRESET|ETIMEDOUT|ENETUNREACH|EHOSTUNREACH|ERR_SOCKET_TIMEOUT|ERR_INVALID_URL)\b/;

/** A problem with the machine, reported in one line without a stack trace. */
export class SetupError extends Error {}

/** @throws SetupError if this Node is too old for the setup itself */
export function requireSupportedNode(version = process.versions.node) {
  if (Number.parseInt(version, 10) >= OLDEST_NODE_MAJOR) return;
  throw new SetupError(`This needs Node ${OLDEST_NODE_MAJOR} or newer, and this is Node ${version}.`);
}

/**
 * Node 25 and later need libatomic.
 * @param stderr the error output of a Node that failed to start
 * @throws SetupError if libatomic is missing
 */
export function requireSystemLibrary(stderr) {
  if (!stderr.includes('libatomic')) return;
  throw new SetupError(
    'The pinned Node needs the system library libatomic.so.1. Install it (apt-get install libatomic1, or dnf install libatomic) and try again.',
  );
}

/** Returns the code of a network failure in npm's error output, or undefined. */
export const networkFailureIn = (stderr) => NETWORK_FAILURE.exec(stderr)?.[1];

/** Runs `main`. Reports a SetupError in one line, and sets exit code 1. */
export async function reportSetupErrors(main) {
  try {
    await main();
  } catch (error) {
    if (!(error instanceof SetupError)) throw error;
    console.error(`triptych: ${error.message}`);
    process.exitCode = 1;
  }
}
