//! Runs the experiments of the README.

use squall_tests::walkthrough::check_page;

use crate::SERIAL;

#[tokio::test]
async fn readme_output_matches() {
    let _serial = SERIAL.lock().await;
    check_page("README.md", None).await;
}
