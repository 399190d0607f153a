/** Cluster-wide settings that can be changed at run time. See docs/operate/settings.md. */
export { applicationLimitsOf } from './application-limits.js';
export { type ChangedSettings, type ChangeRequest, changeSettings, type ChangeSettingsPorts } from './change-settings.js';
export {
  DEFAULT_SETTINGS,
  APPLICATION_SETTING,
  definitionOf,
  type ListTable,
  type MigrationSettings,
  migrationTexts,
  type OwnSettings,
  type Settings,
} from './definitions.js';
export { type DescribedChange, type DescribedSetting, describeHistory, describeSettings } from './describe-settings.js';
export { experimentsOf, isInExperiment, placeOf } from './experiment.js';
export { followSettings, readLatestSettings, readSettings, SETTINGS_ROW } from './follow-settings.js';
export { LiveSettings } from './live-settings.js';
export { byteRate, purgeLimit, type Levels } from './value-kinds.js';
