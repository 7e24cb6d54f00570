export * from '@quorate/dashboard';
