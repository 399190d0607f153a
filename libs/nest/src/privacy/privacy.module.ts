import { Module } from '@nestjs/common';
import { PrivacyController } from './privacy.controller.js';
import { UserData } from './user-data.js';

/** Serves the routes that export and erase a user, and provides `UserData`. */
@Module({ controllers: [PrivacyController], providers: [UserData], exports: [UserData] })
export class PrivacyModule {}
