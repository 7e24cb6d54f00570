export * from '@quorate/engines/nestjs';
