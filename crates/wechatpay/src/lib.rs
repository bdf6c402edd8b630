//! Translates the WeChat Pay API v3 wire format to paycore calls.
