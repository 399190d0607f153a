/** Runs every scenario, and prints the reports as JSON. */
import { reportOf, SCENARIOS } from './scenarios.js';

const reports: Record<string, unknown> = {};
for (const scenario of Object.keys(SCENARIOS)) reports[scenario] = await reportOf(scenario);
console.log(JSON.stringify(reports));
