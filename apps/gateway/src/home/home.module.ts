import { Module } from '@nestjs/common';
import { EndpointsModule } from '../endpoint-api/endpoints.module.js';
import { ENDPOINTS } from '../endpoints/endpoints.js';
import { HomeController } from './home.controller.js';

/** The home page and the other built-in endpoints, which are composed of several services. */
@Module({ imports: [EndpointsModule.forFeature(...ENDPOINTS)], controllers: [HomeController] })
export class HomeModule {}
