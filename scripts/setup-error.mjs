/** What can go wrong before a program starts, each reported in one line. Uses no packages: an installed package runs this too. */

const OLDEST_NODE_MAJOR = 20;
const NETWORK_FAILURE =
  /\b(ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ECONNRESET|ETIMEDOUT|ENETUNREACH|EHOSTUNREACH|ERR_SOCKET_TIMEOUT|ERR_INVALID_URL)\b/;

/** A problem outside the program, reported in one line without a stack. */
export class SetupError extends Error {}

/** @throws SetupError if this Node is too old for the setup itself */
export function requireSupportedNode(version = process.versions.node) {
  if (Number.parseInt(version, 10) >= OLDEST_NODE_MAJOR) return;
  throw new SetupError(`This needs Node ${OLDEST_NODE_MAJOR} or newer, and this is Node ${version}.`);
}

/** Node needs libatomic since version 25. @param stderr the errors of a Node that did not start @throws SetupError if it is missing */
export function requireSystemLibrary(stderr) {
  if (!stderr.includes('libatomic')) return;
  throw new SetupError(
    'The pinned Node needs the system library libatomic.so.1. Install it (apt-get install libatomic1, or dnf install libatomic) and try again.',
  );
}

/** The code of a network failure in npm's messages, or undefined. */
export const networkFailureIn = (stderr) => NETWORK_FAILURE.exec(stderr)?.[1];

/** Runs `main` and reports a refusal in one line, with exit code 1. */
export async function reportSetupErrors(main) {
  try {
    await main();
  } catch (error) {
    if (!(error instanceof SetupError)) throw error;
    console.error(`triptych: ${error.message}`);
    process.exitCode = 1;
  }
}
