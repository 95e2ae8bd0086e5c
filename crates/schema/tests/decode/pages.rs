//! A page gives the results of single records, with few switches of threads.

use std::future::poll_fn;
use std::pin::pin;

use chronik_schema::search::Query;
use chronik_schema::{Page, RawRecord};
use serde_json::json;

use crate::{Mock, record, varint};

fn framed(id: u32, number: usize) -> Vec<u8> {
    [&[0][..], &id.to_be_bytes(), &varint(2 * number)].concat()
}

#[tokio::test]
async fn a_page_waits_for_the_worker_once_for_hundreds_of_records() {
    const RECORDS: usize = 3_000;
    let mock = Mock::avro(record("R", &[json!("int")]));
    let values: Vec<_> = (0..RECORDS).map(|number| framed(1, number)).collect();
    let records = values.iter().map(|value| RawRecord { value: Some(value), ..RawRecord::default() });
    let mut page = Page::new(Some(&mock.decoder), "t", records);
    let query = Query { fields: vec!["f0>=1000".parse().unwrap()], undecodable: false };
    let mut all = pin!(async {
        for index in 0..RECORDS {
            assert_eq!(query.matches(&mut page, index).await, Ok(index >= 1000));
            assert_eq!(
                page.decode(index).await.1.unwrap().unwrap().data.get(),
                format!(r#"{{"f0":{index}}}"#)
            );
        }
    });
    let mut polls = 0;
    poll_fn(|context| {
        polls += 1;
        all.as_mut().poll(context)
    })
    .await;
    assert!(polls < RECORDS / 20, "{polls}");
}

#[tokio::test]
async fn a_page_with_several_schemas_and_faults_decodes_like_single_records() {
    let new_mock = || {
        Mock::new(|path| {
            let schema = if path.contains("/ids/1") { r#""int""# } else { r#"["null", "null"]"# };
            let status = if path.contains("/ids/3") { 404 } else { 200 };
            (status, json!({"subject": "t-value", "schema": schema}).to_string())
        })
    };
    let parts = [
        Some(framed(1, 7)),
        None,
        Some(framed(2, 0)),
        Some(b"text".to_vec()),
        Some(framed(1, 8)),
        Some(framed(3, 0)),
        Some(framed(1, 999)[..6].to_vec()),
    ];
    let records = parts.iter().flat_map(|key| {
        parts.iter().map(move |value| RawRecord {
            key: key.as_deref(),
            value: value.as_deref(),
            headers: &[],
        })
    });
    let (paged, single) = (new_mock(), new_mock());
    let mut page = Page::new(Some(&paged.decoder), "t", records.clone());
    for (index, RawRecord { key, value, .. }) in records.enumerate() {
        let expected = single.decoder.decode_record("t", key, value, &[]).await;
        let expected = format!("{expected:?}").replace(&single.config.urls, &paged.config.urls);
        assert_eq!(format!("{:?}", page.decode(index).await), expected);
    }
    assert_eq!(paged.requests(), single.requests());
}
