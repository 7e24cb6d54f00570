export * from '@quorate/services';
