/** Runs every scenario, and prints the reports as JSON. */
import { reportOf, SCENARIOS } from './scenarios.js';

const reports: Record<string, unknown> = {};
for (const scenario of Object.keys(SCENARIOS)) reports[scenario] = await reportOf(scenario);
// The timeouts of the scenarios would keep the process alive for a minute.
process.stdout.write(JSON.stringify(reports), () => process.exit(0));
